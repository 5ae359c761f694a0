import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ByteReader, ByteWriter, SeededRandom } from '../../base/util/index.ts'
import { emptyPlace, LoneSum, mergePlaces, remove, write } from './place.ts'
import { addToText, type TextPlace, textOf } from './text.ts'
import { readUpdate, writeUpdate } from './update-codec.ts'

/** What a member knows of a number, written down in the plainest way: all changes, and those that a write or removal has seen. */
interface Ledger {
  readonly texts: ReadonlyMap<number, string>
  readonly additions: ReadonlyMap<number, bigint>
  readonly replaced: ReadonlySet<number>
}

interface Member {
  readonly actor: number
  place: TextPlace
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
  const left = [...texts].filter(([stamp]) => !replaced.has(stamp)).sort(([one], [other]) => one - other)
  const added = [...additions].filter(([stamp]) => !replaced.has(stamp))
  const text = left.at(-1)?.[1]
  if (added.length === 0) return text
  return `${added.reduce((sum, [, amount]) => sum + amount, BigInt(text ?? '0'))}`
}

test('an addition counts until a write or a removal has seen it, in any order of writes and merges', () => {
  for (let seed = 1; seed <= 300; seed++) {
    const random = new SeededRandom(seed)
    const members: Member[] = [1, 2, 3].map((actor) => ({ actor, place: emptyPlace, ledger: nothingKnown }))
    for (let stamp = 1; stamp <= 60; stamp++) {
      const one = random.pick(members)
      const name = { actor: one.actor, stamp }
      const choice = random.between(0, 10)
      if (choice < 4) {
        const amount = BigInt(random.between(-3, 9))
        one.place = addToText(one.place, name, amount) ?? assert.fail()
        one.ledger = { ...one.ledger, additions: new Map([...one.ledger.additions, [stamp, amount]]) }
      } else if (choice === 4) {
        one.place = write(one.place, name, `${stamp}`)
        const before = replaceAll(one.ledger)
        one.ledger = { ...before, texts: new Map([...before.texts, [stamp, `${stamp}`]]) }
      } else if (choice === 5) {
        one.place = remove(one.place, name)
        one.ledger = replaceAll(one.ledger)
      } else {
        const other = random.pick(members)
        one.place = mergePlaces(one.place, other.place)
        one.ledger = join(one.ledger, other.ledger)
      }
      assert.equal(textOf(one.place), expected(one.ledger), `seed ${seed}, stamp ${stamp}`)
    }
    const places = members.map(({ place }) => place)
    const merged = places.reduce((one, other) => mergePlaces(one, other))
    assert.deepEqual(
      places.reduceRight((one, other) => mergePlaces(one, other)),
      merged,
    )
    assert.deepEqual(mergePlaces(merged, places[1] as TextPlace), merged)
  }
})

test('a counter of one actor has the small form, also when it was read, and the bytes of the lists', () => {
  const bytesOf = (place: TextPlace): Uint8Array => {
    const writer = new ByteWriter()
    writeUpdate(writer, { key: 'a', part: 'text', field: '', place })
    return writer.copy()
  }
  const first = addToText(emptyPlace, { actor: 1, stamp: 5 }, 2n) ?? assert.fail()
  const second = addToText(first, { actor: 1, stamp: 7 }, 3n) ?? assert.fail()
  assert.ok(second instanceof LoneSum)
  const lists: TextPlace = {
    seen: [{ actor: 1, through: 7 }],
    values: [],
    sums: [{ actor: 1, since: 5, stamp: 7, total: 5n, replacedThrough: 0, replaced: 0n }],
  }
  assert.deepEqual(bytesOf(second), bytesOf(lists))
  assert.deepEqual(readUpdate(new ByteReader(bytesOf(lists))).place, second)
})
