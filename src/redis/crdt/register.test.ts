import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ByteReader, ByteWriter, SeededRandom } from '../../base/util/index.ts'
import { emptyRegister, LoneSum, mergeRegisters, remove, write } from './register.ts'
import { addToString, type StringRegister, stringOf } from './string.ts'
import { readUpdate, writeUpdate } from './update-codec.ts'

/** The plainest model of a node's counter: all changes, and those that a write or delete has seen. */
interface Ledger {
  readonly texts: ReadonlyMap<number, string>
  readonly additions: ReadonlyMap<number, bigint>
  readonly replaced: ReadonlySet<number>
}

interface Member {
  readonly actor: number
  register: StringRegister
  ledger: Ledger
}

const nothingKnown: Ledger = { texts: new Map(), additions: new Map(), replaced: new Set() }

function join(one: Ledger, other: Ledger): Ledger {
  return {
    texts: new Map([...one.texts, ...other.texts]),
    additions: new Map([...one.additions, ...other.additions]),
    replaced: new Set([...one.replaced, ...other.replaced]),
  }
}

function replaceAll(ledger: Ledger): Ledger {
  return { ...ledger, replaced: new Set([...ledger.texts.keys(), ...ledger.additions.keys()]) }
}

function expected({ texts, additions, replaced }: Ledger): string | undefined {
  const left = [...texts]
    .filter(([timestamp]) => !replaced.has(timestamp))
    .sort(([one], [other]) => one - other)
  const added = [...additions].filter(([timestamp]) => !replaced.has(timestamp))
  const text = left.at(-1)?.[1]
  if (added.length === 0) return text
  return `${added.reduce((sum, [, amount]) => sum + amount, BigInt(text ?? '0'))}`
}

test('an increment counts until a write or a delete has seen it, in any order of writes and merges', () => {
  for (let seed = 1; seed <= 300; seed++) {
    const random = new SeededRandom(seed)
    const members: Member[] = [1, 2, 3].map((actor) => ({
      actor,
      register: emptyRegister,
      ledger: nothingKnown,
    }))
    for (let timestamp = 1; timestamp <= 60; timestamp++) {
      const one = random.pick(members)
      const name = { actor: one.actor, timestamp }
      const choice = random.between(0, 10)
      if (choice < 4) {
        const amount = BigInt(random.between(-3, 9))
        one.register = addToString(one.register, name, amount) ?? assert.fail()
        one.ledger = { ...one.ledger, additions: new Map([...one.ledger.additions, [timestamp, amount]]) }
      } else if (choice === 4) {
        one.register = write(one.register, name, `${timestamp}`)
        const before = replaceAll(one.ledger)
        one.ledger = { ...before, texts: new Map([...before.texts, [timestamp, `${timestamp}`]]) }
      } else if (choice === 5) {
        one.register = remove(one.register, name)
        one.ledger = replaceAll(one.ledger)
      } else {
        const other = random.pick(members)
        one.register = mergeRegisters(one.register, other.register)
        one.ledger = join(one.ledger, other.ledger)
      }
      assert.equal(stringOf(one.register), expected(one.ledger), `seed ${seed}, stamp ${timestamp}`)
    }
    const registers = members.map(({ register }) => register)
    const merged = registers.reduce((one, other) => mergeRegisters(one, other))
    assert.deepEqual(
      registers.reduceRight((one, other) => mergeRegisters(one, other)),
      merged,
    )
    assert.deepEqual(mergeRegisters(merged, registers[1] as StringRegister), merged)
  }
})

test('a counter of one actor has the small form, also when it was read, and the bytes of the lists', () => {
  const bytesOf = (register: StringRegister): Uint8Array => {
    const writer = new ByteWriter()
    writeUpdate(writer, { key: 'a', part: 'string', field: '', register })
    return writer.copy()
  }
  const first = addToString(emptyRegister, { actor: 1, timestamp: 5 }, 2n) ?? assert.fail()
  const second = addToString(first, { actor: 1, timestamp: 7 }, 3n) ?? assert.fail()
  assert.ok(second instanceof LoneSum)
  const lists: StringRegister = {
    seen: [{ actor: 1, through: 7 }],
    values: [],
    sums: [{ actor: 1, since: 5, timestamp: 7, total: 5n, replacedThrough: 0, replaced: 0n }],
  }
  assert.deepEqual(bytesOf(second), bytesOf(lists))
  assert.deepEqual(readUpdate(new ByteReader(bytesOf(lists))).register, second)
})
