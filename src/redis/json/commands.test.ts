import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { Replica } from '../../../test/support/redis-replica.ts'
import { finish, present, stepsOf } from '../../base/util/index.ts'
import { isList, type Reply, writeReply } from '../codec/index.ts'
import { findCommand, start } from '../commands/index.ts'
import { contentsOf, kindOf, type Path, parsePath, valuesAt } from './index.ts'

const bytesOf = (text: string): string => Buffer.from(text).toString('latin1')
const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at)
const wide = (count: number): string =>
  JSON.stringify(Object.fromEntries(numbers(count).map((at) => [`f${at}`, 'v'.repeat(40)])))

function shown(args: readonly string[], reply: Reply, version: 2 | 3): string {
  const inResp2 = findCommand(args[0] ?? '')?.inResp2
  const text = writeReply(
    version === 2 && inResp2 !== undefined && isList(reply) ? inResp2(reply, args) : reply,
    version,
  )
  return text
    .replace(/\$\d+\r\n/g, '')
    .trimEnd()
    .replaceAll('\r\n', ' ')
}

/** Returns a function that runs a line on the document `k`, and returns the reply in RESP2. */
function withDocument(
  text: string,
  replica: Replica = new Replica(),
): (line: string, ...more: string[]) => string {
  const run = (line: string, ...more: string[]): string => {
    const args = [...line.split(' '), ...more]
    return shown(args, replica.reply(...args), 2)
  }
  assert.equal(run('JSON.SET k $', text), '+OK')
  return run
}

test('each command has the replies and the effect that Redis 8.8 has', () => {
  const replica = new Replica()
  const lines = readFileSync(join(import.meta.dirname, 'testdata/redis-8.8.txt'), 'utf8')
    .trimEnd()
    .split('\n')
  let document = ''
  for (const line of lines.filter((one) => !one.startsWith('#'))) {
    const [request = '', inResp2, inResp3, after] = bytesOf(line).split('\t')
    const args = request.split(' ').map((word) => word.replaceAll(bytesOf('␣'), ' '))
    if (args[0] === '=') {
      document = args[1] as string
      continue
    }
    replica.reply('DEL', 'no')
    replica.reply('JSON.SET', 'k', '$', document)
    const reply = replica.reply(...args)
    assert.equal(shown(args, reply, 2), inResp2, line)
    assert.equal(
      inResp3 ? shown(args, reply, 3) : shown(args, reply, 3).replaceAll('_', '$-1'),
      inResp3 || inResp2?.replaceAll('_', '$-1'),
      line,
    )
    assert.equal(shown([], replica.reply('JSON.GET', 'k'), 2), after ?? document, line)
  }
})

test('several paths give an object in their order, and a removal keeps the order of the other members', () => {
  const run = withDocument('{"a":1,"b":[2],"c":3}')
  assert.equal(run('JSON.GET k .c .a'), '{".c":3,".a":1}')
  assert.equal(
    run('JSON.GET k INDENT > NEWLINE | SPACE _ $.a NOESCAPE .b'),
    '{|>"$.a":_[|>>1|>],|>".b":_[|>>[|>>>2|>>]|>]|}',
  )
  assert.equal(run('JSON.GET k .a .none'), '-ERR Path does not exist')
  assert.deepEqual([run('JSON.FORGET k $.a'), run('JSON.GET k')], [':1', '{"b":[2],"c":3}'])
  assert.deepEqual(
    [run('JSON.DEBUG MEMORY k $.*'), run('SET s v'), run('JSON.MGET k s no .c')],
    ['*2 :3 :1', '+OK', '*3 3 $-1 $-1'],
  )
  for (const line of [
    'JSON.GET s',
    'JSON.SET s $ 1',
    'JSON.DEBUG MEMORY s',
    'JSON.MSET k $.c 9 s $ 1',
    'HGET k $',
  ])
    assert.match(run(line), /^-WRONGTYPE/, line)
  assert.match(run('JSON.GET k FORMAT EXPAND $'), /leaves out the option FORMAT/)
})

test('integers keep 64 bits in storage, sums and filters', () => {
  const run = withDocument('[9007199254740993,9007199254740992,18446744073709551614,-9223372036854775808]')
  assert.equal(run('JSON.GET k $[?(@==9007199254740993)]'), '[9007199254740993]')
  assert.equal(run('JSON.NUMINCRBY k $[0,2] 1'), '[9007199254740994,18446744073709551615]')
  assert.equal(
    run('JSON.RESP k'),
    '*5 +[ :9007199254740994 :9007199254740992 18446744073709551615 :-9223372036854775808',
  )
  for (const line of [
    'JSON.NUMINCRBY k $[2] 1',
    'JSON.NUMINCRBY k $[3] -1',
    'JSON.NUMPOWBY k $[0] 999999999999',
  ])
    assert.equal(run(line), '-ERR numeric overflow')
})

test('a write that fails at a later match changes nothing', () => {
  const replica = new Replica()
  const run = withDocument(`{"a":1,"b":9223372036854775807,"long":[${numbers(200)}],"short":[]}`, replica)
  const before = replica.dataset.changeCount
  for (const line of [
    'JSON.NUMINCRBY k $.* 1',
    'JSON.ARRINSERT k $.* 5 0',
    'JSON.MSET k $.a 2 new $ 1 k $.b {',
  ])
    assert.match(run(line), /^-ERR/)
  assert.equal(replica.dataset.changeCount, before)
})

test('a change of one value logs about that value, wherever it is in a large document', () => {
  const replica = new Replica()
  const run = withDocument(`{"object":${wide(5_000)},"array":[${numbers(20_000)}]}`, replica)
  const bytesMax = {
    'JSON.SET k $.object.f2500 "new"': 30,
    'JSON.MERGE k $.object {"f7":1}': 30,
    'JSON.SET k $.object.new 1': 1_500,
    'JSON.DEL k $.object.f2500': 1_500,
    'JSON.NUMINCRBY k $.array[10000] 1': 1_500,
    'JSON.ARRINSERT k $.array 10000 1': 1_500,
    'JSON.ARRPOP k $.array 0': 1_500,
    'JSON.ARRAPPEND k $.array 1': 1_500,
  }
  for (const [line, limit] of Object.entries(bytesMax)) {
    replica.dataset.seal()
    assert.doesNotMatch(run(line), /^-/)
    const { pendingBytes } = replica.dataset
    assert.ok(pendingBytes > 0 && pendingBytes <= limit, `${line} logs ${pendingBytes} bytes`)
  }
})

test('a document is renamed, copied, moved, dumped, scanned and measured, and keeps its TTL when it is replaced', () => {
  for (const text of ['[1]', wide(20), wide(300)]) {
    const replica = new Replica()
    const run = withDocument('0', replica)
    assert.deepEqual(
      [run('PEXPIRE k 500'), run('JSON.SET k $', text), run('JSON.MSET k $', text)],
      [':1', '+OK', '+OK'],
    )
    assert.deepEqual(
      ['COPY k copy', 'RENAME k new', 'TYPE new', 'OBJECT ENCODING new'].map((line) => run(line)),
      [':1', '+OK', '+ReJSON-RL', 'raw'],
    )
    assert.equal(run('RESTORE k 500', replica.reply('DUMP', 'new') as string), '+OK')
    for (const key of ['k', 'copy', 'new'])
      assert.deepEqual([run(`JSON.GET ${key}`), run(`PTTL ${key}`)], [text, ':500'])
    assert.deepEqual([run('MOVE k 1'), run('MOVE copy 1'), run('SET s v')], [':1', ':1', '+OK'])
    assert.equal(run('SCAN 0 COUNT 9 TYPE ReJSON-RL'), '*2 0 *1 new')
    assert.ok(Number(replica.reply('MEMORY', 'USAGE', 'new')) > text.length)
    replica.selected = 1
    assert.equal(run('JSON.GET k'), text)
    replica.nowMs += 501
    assert.equal(run('JSON.GET k'), '$-1')
  }
})

test('a malformed document or path gets an error with the position', () => {
  const run = withDocument('{"a":["x"]}')
  const documents = {
    '{"a":1,}': 7,
    '[1] 2': 4,
    '[1,"\xff"]': 3,
    '["\\ud800"]': 1,
    '[0,1e999]': 3,
    '{"a":"\\x"}': 6,
    '': 0,
  }
  for (const [text, at] of Object.entries(documents))
    assert.match(run('JSON.SET k $', text), new RegExp(`^-ERR invalid JSON at position ${at}: `), text)
  const paths = {
    '$.': 2,
    '$.a[': 4,
    '$.a[1': 5,
    '$[?(@.a=1)]': 7,
    'a b': 2,
    '$["\xff"]': 2,
    '$.a[?(@=~"(")]': 9,
  }
  for (const [text, at] of Object.entries(paths))
    assert.match(run('JSON.GET k', text), new RegExp(`^-ERR invalid path at position ${at}: `), text)
})

test('depth, names, strings, patterns and the work of a path have limits', () => {
  const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth)
  const run = withDocument(nested(128))
  assert.match(run('JSON.SET k $', nested(129)), /position 128: .* at most 128 levels/)
  for (const line of ['JSON.SET k $[0]', 'JSON.ARRAPPEND k $', 'JSON.MERGE k $[0]'])
    assert.match(run(line, nested(128)), /at most 128 levels/)
  assert.match(run('JSON.GET k', `$[?${'('.repeat(40)}@${')'.repeat(40)}]`), /at most 32 levels/)
  assert.match(run('JSON.GET k', `$.${'a'.repeat(70_000)}`), /at most 64 KiB/)
  assert.match(run('JSON.SET k $', `{"${'a'.repeat(70_000)}":1}`), /at most 64 KiB/)
  assert.match(run('JSON.GET k INDENT', 'x'.repeat(1_000_000)), /reply would be too large/)
  const long = `"${'x'.repeat(9 * 1024 * 1024)}"`
  assert.equal(run('JSON.SET k $', `{"long":${long},"list":[${numbers(9)}],"word":"x"}`), '+OK')
  assert.match(run('JSON.STRAPPEND k $.long', long), /at most 16 MiB/)
  assert.match(run('JSON.SET k $.list[*]', long), /at most 64 MiB/)
  assert.match(run('JSON.SET k $.list[:7]', long), /at most 64 MiB/)
  assert.match(run('JSON.GET k', `$[${Array(40).fill('"long"')}]`), /too many steps/)
  assert.match(run('JSON.GET k $[?(@=~"y")]'), /too long for this regular expression/)
  assert.match(run('JSON.GET k $.list[?($.word=~"(abc){1000}")]'), /at most 2000 characters/)
  assert.equal(run('JSON.GET k $.list'), `[[${numbers(9)}]]`)
})

test('all paths of a command share one budget, which grows with its distinct documents', () => {
  const run = withDocument('['.repeat(30) + ']'.repeat(30))
  const times = (count: number, ...args: string[]): string[] => numbers(count).flatMap(() => args)
  const [path, refused] = ['$..*..*..x', /^-ERR The paths need too many steps/]
  assert.equal(run('JSON.MGET k', path), '*1 []')
  assert.match(run('JSON.MGET', ...times(50, 'k'), path), refused)
  assert.match(run('JSON.GET k', ...numbers(50).map((at) => path + at)), refused)
  assert.match(run('JSON.MSET', ...times(50, 'k', '$..*..*..*', '1')), refused)
  run('JSON.SET text $', `["${'a'.repeat(1_000)}"]`)
  assert.match(run('JSON.MGET', ...times(50, 'text'), `$[?(@=~"${'b'.repeat(200)}")]`), refused)
  assert.match(run('JSON.SET text', `$[${times(2_000, '0')}]`, wide(100)), refused)
  // Each of these needs more than the steps that every command gets.
  const list = `[${times(1_000, '0')}]`
  const keys = numbers(250).map((at) => `list${at}`)
  for (const key of keys) run('JSON.SET', key, '$', list)
  assert.match(run('JSON.MGET', ...keys, '$..x'), /^\*250 \[\]/)
  run('JSON.SET large $', `[${times(250, list)}]`)
  assert.equal(run('JSON.GET large $..x'), '[]')
})

test('work on a large document is done in steps, and a long string is normalized in them', () => {
  const replica = new Replica()
  const stepCountOf = (...args: string[]): number =>
    [...stepsOf(start(replica.dataset.keyspace(0), args))].length
  const text = `{"object":${wide(3_000)},"array":[${numbers(20_000)}]}`
  assert.ok(stepCountOf('JSON.SET', 'k', '$', text) > 50)
  for (const line of [
    'GET k',
    'GET k $..none',
    'RESP k',
    'ARRINDEX k $.array -1',
    'DEL k $.object',
    'CLEAR k $.array',
  ])
    assert.ok(stepCountOf(...`JSON.${line}`.split(' ')) > 5, line)
  assert.ok(stepCountOf('JSON.SET', 'k', '$', bytesOf(`"${'\\ud83d\\ude00é\\/\\\\u'.repeat(20_000)}"`)) > 5)
  assert.equal(replica.reply('JSON.GET', 'k'), bytesOf(`"${'😀é/\\\\u'.repeat(20_000)}"`))
})

test('other modules read the values at a path', () => {
  const replica = new Replica()
  withDocument(`{"tags":["a\\n","b"],"vector":[${numbers(300)}]}`, replica)
  const parts = present(replica.dataset.keyspace(0).documents?.partsOf('k'), 'it is a document')
  const read = (path: string) => finish(valuesAt(parts, parsePath(path) as Path)) as readonly string[]
  assert.deepEqual(read('$.tags[*]').map(contentsOf), ['a\n', 'b'])
  assert.deepEqual(
    [read('$.vector'), read('$.none'), read('$.*').map(kindOf)],
    [[`[${numbers(300)}]`], [], ['array', 'array']],
  )
})
