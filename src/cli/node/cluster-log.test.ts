import assert from 'node:assert/strict'
import test from 'node:test'
import { ClusterLog } from './cluster-log.ts'

test('the terminal of a cluster shows whole lines with the names of nodes, and at first only problems', () => {
  const lines: string[] = []
  const log = new ClusterLog({ writableLength: 0, write: (text) => lines.push(text.replace(/ +/g, ' ')) })
  const [one, two] = [log.reader('n1'), log.reader('n2')]
  const ts = '2030-01-02T03:04:05.006Z'
  const json = (level: string, event: string, fields: object): string =>
    `${JSON.stringify({ ts, level, event, ...fields })}\n`
  two(json('info', 'node-open', { member: '00000000000000ff' }))
  const lost = json('warn', 'peer-lost', { peer: '00000000000000ff', cause: '\x1b[2J\n' })
  one(lost.slice(0, 30))
  two(`${ts} INFO  serving\n${ts} ERROR failed\n`)
  one(lost.slice(30))
  log.level = 'debug'
  one(`quorate: ready to serve client requests\nnull\n${json('info', 'role', { term: 2 })}`)
  assert.deepEqual(lines, [
    `n2 ${ts} ERROR failed\n`,
    `n1 ${ts} WARN peer-lost peer=n2 cause="\\u001b[2J\\n"\n`,
    `n1 ${ts} INFO role term=2\n`,
  ])
})
