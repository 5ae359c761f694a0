import { eachInSteps, type Steps, StringMap } from '../../base/util/index.ts'
import { LoneValue, type Stamp } from '../clocks/index.ts'
import { type HashOrder, hashed, orderByHash } from './hash-order.ts'
import { HashPlaces } from './hash-places.ts'
import { type Elements, ListPlaces, orderElements } from './list-places.ts'
import { emptyPlace, hasValue, lastWrite, mergePlaces, type Place } from './place.ts'
import { type ScorePlace, scoreOf } from './score.ts'
import { orderByScore, type ScoreOrder } from './score-order.ts'
import type { StreamGroup } from './stream-groups.ts'
import { orderEntries, type StreamEntries, StreamPlaces } from './stream-places.ts'
import { type TextPlace, textOf } from './text.ts'

/** The places of each part. */
export interface PartPlaces {
  /** One place, with the field ''. */
  readonly text: TextPlace
  readonly set: Place<true, never>
  readonly hash: TextPlace
  readonly sortedSet: ScorePlace
  /** The fields are positions: numbers in their shortest form. */
  readonly list: TextPlace
  /** `StreamPlaces` explains the fields. */
  readonly stream: TextPlace
  /** One place, with the field ''. Milliseconds since 1970, or Infinity. */
  readonly expiry: Place<number, never>
}

export type PartName = keyof PartPlaces
/** The parts that are a type of Redis. A key shows one of them. */
export type TypeName = Exclude<PartName, 'expiry'>

type SinglePart = 'text' | 'expiry'

interface FieldUpdate {
  readonly part: PartName
  readonly field: string
  readonly place: Place<unknown>
}

/** The places of one type with members or fields. */
interface Part {
  readonly places: StringMap<Place<unknown>> | HashPlaces | ListPlaces | StreamPlaces
  /** How many places have a value. */
  liveCount: number
  /** The last write that clients see. Undefined if it was removed, until somebody asks. */
  last: Stamp | undefined
  /** Of a sorted set, since somebody has asked for it or it has become large. */
  order?: ScoreOrder
  /** Since somebody has asked for it. */
  byHash?: HashOrder
  /** `byHash` has all fields. It is built in steps. */
  isHashed?: true
}

/** To sort more members at the first request for a range would stall the node. */
const unorderedCountMax = 1_024

/** Everything that is known about one key. It has no `#` methods, because V8 would give each key a field for them. */
export class SharedKey {
  /** See `SharedData.use`. */
  lastUse = 0
  #text: TextPlace | undefined
  #end: PartPlaces['expiry'] | undefined
  #parts: Map<PartName, Part> | undefined

  constructor(text?: TextPlace, end?: PartPlaces['expiry']) {
    this.#text = text
    this.#end = end
  }

  /** The place of the text, if the key has no places with fields. */
  get onlyText(): TextPlace | undefined {
    return this.#parts === undefined ? this.#text : undefined
  }

  get end(): PartPlaces['expiry'] | undefined {
    return this.#end
  }

  /** The place of a field, or an empty one. */
  place<P extends PartName>(part: P, field: string): PartPlaces[P] {
    const place = isSingle(part) ? this.single(part) : this.#parts?.get(part)?.places.get(field)
    return (place ?? emptyPlace) as PartPlaces[P]
  }

  /**
   * Merges an update into its place, and returns the places before and after. `isNext`: it was made from the one that is here, so
   * nothing of that is missing in it. `seed` is that of `PackedKeys`.
   */
  merge({ part, field, place: update }: FieldUpdate, isNext: boolean, seed: number): PlaceChange {
    if (isSingle(part)) {
      const before: Place<unknown> = this.single(part) ?? emptyPlace
      const after = isNext ? update : mergePlaces(before, update)
      this.setSingle(part, after)
      return { before, after }
    }
    this.#parts ??= new Map()
    let own = this.#parts.get(part)
    if (own === undefined) {
      own = { places: newPlaces(part, seed), liveCount: 0, last: 0 }
      this.#parts.set(part, own)
    }
    const before = own.places.get(field) ?? emptyPlace
    const after = isNext ? update : mergePlaces(before, update)
    own.places.set(field, after as TextPlace)
    own.liveCount += Number(hasValue(after)) - Number(hasValue(before))
    const last = lastWrite(after)
    if (own.last !== undefined && last >= own.last) own.last = last
    else if (lastWrite(before) === own.last) own.last = undefined
    if (own.order !== undefined) moveMember(own.order, field, before as ScorePlace, after as ScorePlace)
    else if (part === 'sortedSet' && own.liveCount > unorderedCountMax) own.order = this.order
    if (own.byHash !== undefined && hasValue(before) !== hasValue(after)) {
      if (hasValue(after)) own.byHash.add(hashed(field))
      else own.byHash.remove(hashed(field))
    }
    return { before, after }
  }

  /** These fields of the hash will be asked for soon. */
  prefetch(fields: readonly string[]): void {
    const places = this.#parts?.get('hash')?.places
    if (places instanceof HashPlaces) places.prefetch(fields)
  }

  /** Forgets a removed place. Returns false if it has a value or does not exist. */
  forget(part: PartName, field: string): boolean {
    const own = this.#parts?.get(part)
    const place = isSingle(part) ? this.single(part) : own?.places.get(field)
    if (place === undefined || hasValue(place)) return false
    if (isSingle(part)) this.setSingle(part, undefined)
    own?.places.delete(field)
    if (own?.places.size === 0) this.#parts?.delete(part)
    if (this.#parts?.size === 0) this.#parts = undefined
    return true
  }

  get isForgotten(): boolean {
    return this.#text === undefined && this.#end === undefined && this.#parts === undefined
  }

  /** The type that clients see: of those that have a value, the one that was written last. */
  get type(): TypeName | undefined {
    let type: TypeName | undefined = this.#text !== undefined && hasValue(this.#text) ? 'text' : undefined
    if (this.#parts === undefined) return type
    for (const [name, part] of this.#parts) {
      if (part.liveCount > 0 && (type === undefined || this.isLater(name as TypeName, type)))
        type = name as TypeName
    }
    return type
  }

  /** Removals must not count: members forget them at different times. */
  private isLater(one: TypeName, other: TypeName): boolean {
    const difference = this.lastWrite(one) - this.lastWrite(other)
    // Two members can write in the same moment. Then the names decide, because the order of the parts differs between members.
    return difference > 0 || (difference === 0 && one < other)
  }

  private lastWrite(type: TypeName): Stamp {
    if (type === 'text') return lastWrite(this.place('text', ''))
    const part = this.#parts?.get(type)
    if (part === undefined) return 0
    if (part.last === undefined) {
      part.last = 0
      for (const [, place] of part.places) part.last = Math.max(part.last, lastWrite(place))
    }
    return part.last
  }

  /** The text that clients see. */
  get text(): string | undefined {
    return this.#text === undefined ? undefined : textOf(this.#text)
  }

  /** When the key ends, in milliseconds since 1970: Infinity for never. */
  get endsAt(): number {
    if (this.#end === undefined) return Number.POSITIVE_INFINITY
    if (this.#end instanceof LoneValue) return this.#end.value
    const { values } = this.#end
    return values.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...values.map(({ value }) => value))
  }

  /** The members of the sorted set by their scores. It follows all later changes. */
  get order(): ScoreOrder {
    const own = this.#parts?.get('sortedSet')
    if (own === undefined) return orderByScore([])
    own.order ??= orderByScore(
      [...this.places('sortedSet')].flatMap(([member, place]) => {
        const score = scoreOf(place)
        return score === undefined ? [] : [{ member, score }]
      }),
    )
    return own.order
  }

  /** The members or fields by the hashes of their names. It follows all later changes. */
  *byHash(part: Exclude<PartName, SinglePart>): Steps<HashOrder> {
    const own = this.#parts?.get(part)
    if (own === undefined) return orderByHash([])
    own.byHash ??= orderByHash([])
    const order = own.byHash
    if (own.isHashed) return order
    yield* eachInSteps(this.places(part), ([field, place]) => {
      const one = hashed(field)
      if (hasValue(place) && order.find(one) === undefined) order.add(one)
    })
    own.isHashed = true
    return order
  }

  /** The elements of the list. They follow all later changes. */
  get elements(): Elements {
    const places = this.#parts?.get('list')?.places
    return places instanceof ListPlaces ? places.elements : orderElements([])
  }

  /** The entries of the stream. They follow all later changes. */
  get entries(): StreamEntries {
    const places = this.#parts?.get('stream')?.places
    return places instanceof StreamPlaces ? places.entries : orderEntries()
  }

  /** The groups of the stream. They follow all later changes. */
  get groups(): ReadonlyMap<string, StreamGroup> {
    const places = this.#parts?.get('stream')?.places
    return places instanceof StreamPlaces ? places.groups : new Map()
  }

  /** How many fields or members the part has. */
  count(part: Exclude<PartName, SinglePart>): number {
    return this.#parts?.get(part)?.liveCount ?? 0
  }

  /** The same for all parts together. */
  get elementCount(): number {
    let count = 0
    if (this.#parts !== undefined) for (const { liveCount } of this.#parts.values()) count += liveCount
    return count
  }

  /** All places of a part, also the removed ones, with their fields. */
  places<P extends PartName>(part: P): Iterable<[string, PartPlaces[P]]> {
    const single = isSingle(part) ? this.single(part) : undefined
    const places = single === undefined ? (this.#parts?.get(part)?.places ?? []) : [['', single]]
    return places as Iterable<[string, PartPlaces[P]]>
  }

  /** The names of the parts that were ever written. */
  get parts(): readonly PartName[] {
    const names: PartName[] = [...(this.#parts?.keys() ?? [])]
    if (this.#text !== undefined) names.push('text')
    if (this.#end !== undefined) names.push('expiry')
    return names
  }

  private single(part: SinglePart): Place<unknown> | undefined {
    return part === 'text' ? this.#text : this.#end
  }

  private setSingle(part: SinglePart, place: Place<unknown> | undefined): void {
    if (part === 'text') this.#text = place as TextPlace | undefined
    else this.#end = place as PartPlaces['expiry'] | undefined
  }
}

function newPlaces(part: PartName, seed: number): Part['places'] {
  if (part === 'hash') return new HashPlaces(seed)
  return part === 'list' ? new ListPlaces() : part === 'stream' ? new StreamPlaces() : new StringMap()
}

function isSingle(part: PartName): part is SinglePart {
  return part === 'text' || part === 'expiry'
}

export interface PlaceChange {
  readonly before: Place<unknown>
  readonly after: Place<unknown>
}

function moveMember(order: ScoreOrder, member: string, before: ScorePlace, after: ScorePlace): void {
  const [old, score] = [scoreOf(before), scoreOf(after)]
  if (old === score) return
  if (old !== undefined) order.remove({ member, score: old })
  if (score !== undefined) order.add({ member, score })
}
