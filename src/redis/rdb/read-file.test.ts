import assert from 'node:assert/strict'
import { test } from 'node:test'
import { itemsOf, sampleFile, sampleServers, withChecksum } from '../../../test/support/rdb-samples.ts'
import { bytesFromLatin1, finish, latin1FromBytes } from '../../base/util/index.ts'
import { dumpLibraries, type FileItem, readLibraries } from './index.ts'

/** The parts of each key in one line. Only lists and streams have an order. */
function describe(items: readonly FileItem[]): Record<string, string> {
  const keys = new Map<string, string[]>()
  let parts: string[] = []
  for (const item of items) {
    if (item.kind === 'key') {
      parts = [`${item.type} until ${item.expiresAt}:`]
      keys.set(`${item.database} ${item.key}`, parts)
    } else if (item.kind === 'group') {
      const consumers = item.consumers.map(
        ({ name, pending }) => `${name}(${pending.map(Object.values).join(' ')})`,
      )
      parts.push(`${item.name} at ${item.lastId} read ${item.readCount} ${consumers.join(' ')}`)
    } else if (item.kind === 'library') keys.set('library', [item.code])
    else if (item.kind !== 'auxiliary') parts.push(Object.values(item).slice(1).join('='))
  }
  const lineOf = ([head = '', ...rest]: readonly string[]): string =>
    [head.replace(' until Infinity', ''), ...(/^(list|stream)/.test(head) ? rest : rest.toSorted())].join(' ')
  return Object.fromEntries([...keys].map(([key, all]) => [key, lineOf(all)]))
}

const fileWith = (body: string, header = 'REDIS0009'): Uint8Array =>
  bytesFromLatin1(withChecksum(`${header}${body}\xff`))

for (const server of sampleServers) {
  test(`a file of ${server} has what was written, however it is split`, () => {
    const [isOld, last] = [server === 'redis-6.2', '18446744073709551615-1']
    const fields = `hash: goes=2=${isOld || server === 'redis-7.0' ? 'Infinity' : 4102444800000} stays=1=Infinity`
    const items = itemsOf(sampleFile(server))
    assert.deepEqual(describe(items), {
      ...(!isOld && { library: "#!lua name=one\nredis.register_function('f', function() return 1 end)" }),
      '0 text': 'string until 4102444800000: hello',
      '0 small': 'string: -7',
      '0 middle': 'string: 300',
      '0 large': 'string: -70000',
      '0 packed': `string: ${'a'.repeat(40)}bc${'abc'.repeat(5)}`,
      '0 visitors': `string: HYLL\x01${'\0'.repeat(10)}\x80\x60\xf3\x80\x50\xb1\x84\x4b\xfb\x80\x42\x5a`,
      '0 list': 'list: a 5 -100 3000 -30000 8000000 -2000000000 9223372036854775807  \0\xff',
      '0 numbers': 'set: -40000 1 5000000000',
      '0 members': 'set: 2 a',
      '0 scores': 'sortedSet: a=1.5 b=-Infinity c=3',
      '3 scores': 'sortedSet: a=1.5 b=-Infinity c=3',
      '0 hash': 'hash: f=v=Infinity n=12=Infinity',
      '0 fields': fields,
      '3 fields': fields,
      '0 stream':
        `stream: 1-5=a,1,b,2 3-0=a,5,b,6 ${last}=other,x ${last}=${isOld ? '3=0-0' : '4=2-0'} ` +
        `workers at 2-0 read ${isOld ? undefined : 2} ann(1-5,1000,4 2-0,1000,4) idle()`,
    })
    for (const size of [1, 7]) assert.deepEqual(itemsOf(sampleFile(server), size), items)
  })
}

test('the encodings of old versions are read: zipmap, scores as text, and an expiry in seconds', () => {
  const zipmap = '\x09\x01h\x0a\x01\x01f\x02\x02v1??\xff'
  const scores = '\xfd\x10\0\0\0\x03\x01z\x02\x01a\x032.5\x01b\xfe'
  assert.deepEqual(describe(itemsOf(bytesFromLatin1(`REDIS0003${zipmap}${scores}\xff`))), {
    '0 h': 'hash: f=v1=Infinity',
    '0 z': 'sortedSet until 16000: a=2.5 b=Infinity',
  })
})

test('the field TTLs of the release candidates of Redis 7.4 are read', () => {
  const table = '\x16\x01h\x02\x40\xc8\x01a\x011\0\x01b\x012'
  const listpack = '\x17\x01p\x0e\x0e\0\0\0\x03\0\x81a\x02\x01\x01\x64\x01\xff'
  assert.deepEqual(describe(itemsOf(fileWith(table + listpack, 'REDIS0012'))), {
    '0 h': 'hash: a=1=200 b=2=Infinity',
    '0 p': 'hash: a=1=100',
  })
})

test('a group of an old stream has read none or all of its entries when it is at an end', () => {
  const file = latin1FromBytes(sampleFile('redis-6.2')).slice(0, -8)
  const readCountAt = (id: string): unknown => {
    const items = itemsOf(bytesFromLatin1(withChecksum(file.replace('workers\x02\0', `workers${id}`))))
    return items.find((item) => item.kind === 'group')?.readCount
  }
  assert.deepEqual(['\0\0', '\x01\x05', `\x81${'\xff'.repeat(8)}\x01`].map(readCountAt), [0, 1, 3])
})

test('a file with a changed bit or without its end is refused', () => {
  const file = sampleFile('redis-7.4')
  for (let at = 0; at < file.length; at += 3) {
    const changed = Uint8Array.from(file, (byte, i) => (i === at ? byte ^ (1 << (at % 8)) : byte))
    assert.throws(() => itemsOf(changed), { code: /^(data-damaged|format-unsupported)$/ }, `byte ${at}`)
    assert.throws(() => itemsOf(file.subarray(0, at)), { code: 'data-damaged' }, `${at} bytes`)
  }
})

test('a newer version, an unknown type and the value of a module are refused by name', () => {
  const refuses = (file: Uint8Array, message: RegExp): void =>
    assert.throws(() => itemsOf(file), { code: 'format-unsupported', message })
  const json = '\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03'
  refuses(fileWith('', 'REDIS0015'), /RDB version 15/)
  refuses(fileWith('', 'VALKEY081'), /RDB version 81/)
  refuses(fileWith('\x1c\x01k'), /key "k" of database 0: its value has the unknown type 28/)
  refuses(fileWith(`\x07\x03doc${json.replace('\x2c', '\x30')}`), /key "doc" .* module type ReJSON-RM/)
  refuses(fileWith(`\x07\x03doc${json.replace('\x03', '\x05')}`), /version 5 of the module type ReJSON-RL/)
  assert.deepEqual(itemsOf(fileWith(`\xf7${json}\x02\x02\x05\x01x\0`)), [
    { kind: 'module', name: 'ReJSON-RL' },
  ])
})

test('documents are read as the text that Redis shows, from the CBOR of 8.8 and from the text of older versions', () => {
  const items = itemsOf(sampleFile('redis-8.8-json'))
  assert.deepEqual(describe(items), {
    '0 doc':
      'json until 4102444800000: {"a":1,"b":[true,null,"\xc3\xa9\\n",-5,1.5,0.1,10000000000.0,18446744073709551615,' +
      `-9223372036854775808,{},[]],"long":"${'abc'.repeat(20)}"}`,
    '0 numbers': 'json: [[1,-2],[200],[300],[-70000],[50000000000],[18446744073709551615],[1.5],[0.1,0.2]]',
    ...Object.fromEntries(['FP16', 'BF16', 'FP32'].map((key) => [`0 ${key}`, 'json: [0.1,2.5]'])),
  })
  assert.deepEqual(itemsOf(sampleFile('redis-8.8-json'), 1), items)
  const text = '\x07\x01k\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x05\x03[1]\0'
  assert.deepEqual(describe(itemsOf(fileWith(text))), { '0 k': 'json: [1]' })
})

test('libraries of functions survive their payload, within a limit', () => {
  const payload = finish(dumpLibraries(['one', 'two']))
  assert.deepEqual(finish(readLibraries(payload, 100)), ['one', 'two'])
  assert.deepEqual(finish(readLibraries(payload, 5)), { error: 'ERR The libraries are too large' })
  assert.deepEqual(finish(readLibraries(payload.replace('one', 'One'), 100)), {
    error: 'ERR DUMP payload version or checksum are wrong',
  })
})
