import { mapInSteps, type Steps, someInSteps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { errors } from './command.ts'
import type { FieldsName, Keyspace } from './keyspace.ts'
import { negationProblem, parseIndex } from './numbers.ts'
import { pairsOf } from './reply-list.ts'

/** How many members one reply can have if they may repeat. Without a limit, a short request could fill the memory. */
const repeatedCountMax = 1_000_000
/** A collection up to this size is scanned. A larger one is sampled by rank in hash order. */
const smallCountMax = 128

/**
 * The reply to SRANDMEMBER, HRANDFIELD and ZRANDMEMBER. `rest` has the arguments after the key: a count, below 0 if members may
 * repeat, and `option` if the client also wants their values or scores.
 */
export function* pickRandom(
  keyspace: Keyspace,
  key: string,
  part: FieldsName,
  rest: readonly string[],
  option?: string,
  detailOf?: (field: string) => Reply,
): Steps<Reply> {
  const [count, withDetails, ...more] = rest
  if (more.length > 0 || (withDetails !== undefined && withDetails.toUpperCase() !== option))
    return errors.syntax
  if (count === undefined) return (yield* randomFields(keyspace, key, part, 1))[0] ?? null
  const number = parseIndex(count)
  if (number === undefined) return errors.notInteger
  if (number < -repeatedCountMax) return negationProblem(count) ?? { error: 'ERR value is out of range' }
  const picked = yield* number >= 0
    ? randomFields(keyspace, key, part, number)
    : repeatedFields(keyspace, key, part, -number)
  if (withDetails === undefined || detailOf === undefined) return picked
  const pairs = yield* pairsOf(picked, detailOf)
  return 'error' in pairs ? pairs : { pairs }
}

/** Returns up to `count` distinct members, uniformly chosen. */
export function* randomFields(
  keyspace: Keyspace,
  key: string,
  part: FieldsName,
  count: number,
): Steps<readonly string[]> {
  const size = keyspace.count(key, part)
  if (size > smallCountMax && count < size / 4) return yield* scatteredFields(keyspace, key, part, count)
  let missing = Math.min(count, size)
  let left = size
  const picked: string[] = []
  yield* someInSteps(keyspace.fields(key, part), (field) => {
    if (keyspace.random() * left < missing) {
      picked.push(field)
      missing--
    }
    left--
    return missing === 0
  })
  return picked
}

/** Rejection sampling. `count` is much smaller than the collection, so collisions are rare. */
function* scatteredFields(
  keyspace: Keyspace,
  key: string,
  part: FieldsName,
  count: number,
): Steps<readonly string[]> {
  const order = yield* keyspace.byHash(key, part)
  const positions = new Set<number>()
  while (positions.size < count) {
    if (positions.add(Math.floor(keyspace.random() * order.count)).size % 1_024 === 0) yield
  }
  return yield* mapInSteps(positions, (position) => order.at(position)?.field ?? '')
}

function* repeatedFields(
  keyspace: Keyspace,
  key: string,
  part: FieldsName,
  count: number,
): Steps<readonly string[]> {
  const size = keyspace.count(key, part)
  if (size === 0) return []
  if (size > smallCountMax && count < size / 4) {
    const order = yield* keyspace.byHash(key, part)
    return yield* mapInSteps(
      new Array(count),
      () => order.at(Math.floor(keyspace.random() * size))?.field ?? '',
    )
  }
  const fields = yield* mapInSteps(keyspace.fields(key, part), String)
  return yield* mapInSteps(
    new Array(count),
    () => fields[Math.floor(keyspace.random() * fields.length)] as string,
  )
}
