import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import test from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { ManualTime } from '../../../test/support/etcd-api.ts'
import type { CheckedNode } from '../checkup/index.ts'
import { withStopProbe } from './stop-probe.ts'

/** The probe of n1, in a group of three. */
function probe() {
  const time = new ManualTime()
  const state = { isServing: true, isThirdCurrent: false, checkups: 0 }
  const voters = ['n1', 'n2', 'n3'].map((id) => ({ id, node: id }))
  const checkUp = async () => {
    state.checkups++
    const nodes = voters.map(({ id }) => ({
      name: id,
      replicas: [{ group: 0, id, voters, isSettled: true, isCurrent: id !== 'n3' || state.isThirdCurrent }],
    }))
    return { nodes: nodes as unknown as CheckedNode[] }
  }
  const handler = withStopProbe((_, response) => response.writeHead(404).end(''), {
    time,
    name: () => 'n1',
    checkUp: () => (state.isServing ? checkUp() : undefined),
  })
  const get = (url: string) => {
    const response = Object.assign(new EventEmitter(), {
      text: '',
      writeHead: (status: number) => ({
        end: (body: string) => Object.assign(response, { text: `${status} ${body}` }),
      }),
    })
    handler({ method: 'GET', url } as IncomingMessage, response as unknown as ServerResponse)
    return response
  }
  const pass = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      await setImmediate()
      await time.advance(1_000)
    }
  }
  return { pass, state, get }
}

test('/can-stop waits until the node has started and the others have caught up', async () => {
  const { pass, state, get } = probe()
  Object.assign(state, { isServing: false, isThirdCurrent: true })
  const response = get('/can-stop?wait=5m')
  await pass(10)
  Object.assign(state, { isServing: true, isThirdCurrent: false })
  await pass(10)
  assert.equal(response.text, '')
  state.isThirdCurrent = true
  await pass(2)
  assert.equal(response.text, '200 n1 can stop: every group keeps its majority\n')
})

test('/can-stop names the obstacle when its wait is over, and stops asking when its client has left', async () => {
  const { pass, state, get } = probe()
  const [atOnce, later, left] = [get('/can-stop'), get('/can-stop?wait=30s'), get('/can-stop?wait=1h')]
  await pass(20)
  const refusal = '503 keep n1 running: group 0 would lose the majority (down or behind: n3)\n'
  assert.deepEqual([atOnce.text, later.text], [refusal, ''])
  left.emit('close')
  await pass(20)
  assert.equal(later.text, refusal)
  const { checkups } = state
  await pass(20)
  assert.equal(state.checkups, checkups)
})

test('/can-stop refuses a wait that it cannot read or that is too long, and leaves other paths alone', () => {
  const { get } = probe()
  for (const wait of ['5', 'soon', '2h'])
    assert.match(get(`/can-stop?wait=${wait}`).text, /^400 wait must be/)
  assert.equal(get('/readyz').text, '404 ')
})
