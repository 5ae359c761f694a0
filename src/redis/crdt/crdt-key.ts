import { eachInSteps, type Steps, StringMap } from '../../base/util/index.ts'
import { LoneValue, type Timestamp } from '../clocks/index.ts'
import {
  type CommonTypeName,
  type Hashed,
  type HashOrder,
  hashed,
  noEntries,
  type Order,
  orderByHash,
  orderByScore,
  type Scored,
  type StreamEntries,
  type StreamGroup,
  type StreamProducers,
} from '../structures/index.ts'
import { HashRegisters } from './hash-registers.ts'
import { type Elements, ListRegisters, orderElements } from './list-registers.ts'
import { casActor, emptyRegister, hasValue, lastWrite, mergeRegisters, type Register } from './register.ts'
import { type ScoreRegister, scoreOf } from './score.ts'
import { StreamRegisters } from './stream-registers.ts'
import { type StringRegister, stringOf } from './string.ts'

/** The register type of each part. */
export interface PartRegisters {
  /** One register, with the field ''. */
  readonly string: StringRegister
  readonly set: Register<true, never>
  readonly hash: StringRegister
  readonly sortedSet: ScoreRegister
  /** The fields are positions: numbers in their shortest form. */
  readonly list: StringRegister
  /** `StreamRegisters` explains the fields. */
  readonly stream: StringRegister
  /** One register, with the field ''. Unix milliseconds, or Infinity. */
  readonly expiry: Register<number, never>
}

export type PartName = keyof PartRegisters

type SinglePart = 'string' | 'expiry'

interface FieldUpdate {
  readonly part: PartName
  readonly field: string
  readonly register: Register<unknown>
}

/** The registers of one collection. */
interface Part {
  readonly registers: StringMap<Register<unknown>> | HashRegisters | ListRegisters | StreamRegisters
  /** How many registers have a value. */
  liveCount: number
  /** The timestamp of the latest write that is still visible. Undefined once that write is deleted, until it is recomputed. */
  last: Timestamp | undefined
  /** The score index of a sorted set. It is built on first use, or when the set becomes large. */
  order?: Order<Scored>
  /** The fields in hash order, for scans and random picks. It is built on first use. */
  byHash?: Order<Hashed>
  /** Set once `byHash`, which is built in steps, has all fields. */
  isHashed?: true
}

/** A larger sorted set gets its score index without being asked. Sorting more members at once would stall the node. */
const unorderedCountMax = 1_024

/** All registers of one key, including tombstones. It has no `#` methods, because V8 would give each key a field for them. */
export class CrdtKey {
  /** The access data for eviction and OBJECT. See `CrdtMap.use`. */
  lastUse = 0
  #string: StringRegister | undefined
  #expiry: PartRegisters['expiry'] | undefined
  #parts: Map<PartName, Part> | undefined

  constructor(string?: StringRegister, expiry?: PartRegisters['expiry']) {
    this.#string = string
    this.#expiry = expiry
  }

  /** The string's register, if the key has no collections. */
  get onlyString(): StringRegister | undefined {
    return this.#parts === undefined ? this.#string : undefined
  }

  get expiry(): PartRegisters['expiry'] | undefined {
    return this.#expiry
  }

  /** The register of a field, or an empty one. */
  register<P extends PartName>(part: P, field: string): PartRegisters[P] {
    const register = isSingle(part) ? this.single(part) : this.#parts?.get(part)?.registers.get(field)
    return (register ?? emptyRegister) as PartRegisters[P]
  }

  /**
   * Merges an update into its register. `isSuccessor`: the update was derived from the current state, and so simply replaces it.
   * `seed` is for `PackedKeys`.
   */
  merge({ part, field, register: update }: FieldUpdate, isSuccessor: boolean, seed: number): RegisterChange {
    if (isSingle(part)) {
      const before: Register<unknown> = this.single(part) ?? emptyRegister
      const after = isSuccessor ? update : mergeRegisters(before, update)
      this.setSingle(part, after)
      return { before, after }
    }
    this.#parts ??= new Map()
    let own = this.#parts.get(part)
    if (own === undefined) {
      own = { registers: newRegisters(part, seed), liveCount: 0, last: 0 }
      this.#parts.set(part, own)
    }
    const before = own.registers.get(field) ?? emptyRegister
    const after = isSuccessor ? update : mergeRegisters(before, update)
    own.registers.set(field, after as StringRegister)
    own.liveCount += Number(hasValue(after)) - Number(hasValue(before))
    const last = lastWrite(after)
    if (own.last !== undefined && last >= own.last) own.last = last
    else if (lastWrite(before) === own.last) own.last = undefined
    if (own.order !== undefined) moveMember(own.order, field, before as ScoreRegister, after as ScoreRegister)
    else if (part === 'sortedSet' && own.liveCount > unorderedCountMax) own.order = this.order
    if (own.byHash !== undefined && hasValue(before) !== hasValue(after)) {
      if (hasValue(after)) own.byHash.add(hashed(field))
      else own.byHash.remove(hashed(field))
    }
    return { before, after }
  }

  /** Prefetches fields of the hash. */
  prefetch(fields: readonly string[]): void {
    const registers = this.#parts?.get('hash')?.registers
    if (registers instanceof HashRegisters) registers.prefetch(fields)
  }

  /** Garbage-collects a tombstone. Returns false if the register has a value or does not exist. */
  purge(part: PartName, field: string): boolean {
    const own = this.#parts?.get(part)
    const register = isSingle(part) ? this.single(part) : own?.registers.get(field)
    if (register === undefined || hasValue(register)) return false
    if (isSingle(part)) this.setSingle(part, undefined)
    own?.registers.delete(field)
    if (own?.registers.size === 0) this.#parts?.delete(part)
    if (this.#parts?.size === 0) this.#parts = undefined
    return true
  }

  get isEmpty(): boolean {
    return this.#string === undefined && this.#expiry === undefined && this.#parts === undefined
  }

  /** The type that clients see: of those that have a value, the one that was written last. */
  get type(): CommonTypeName | undefined {
    let type: CommonTypeName | undefined =
      this.#string !== undefined && hasValue(this.#string) ? 'string' : undefined
    if (this.#parts === undefined) return type
    for (const [name, part] of this.#parts) {
      if (part.liveCount > 0 && (type === undefined || this.isLater(name as CommonTypeName, type)))
        type = name as CommonTypeName
    }
    return type
  }

  /** Whether the type `one` was written after `other`. Tombstones must not count: replicas collect them at different times. */
  private isLater(one: CommonTypeName, other: CommonTypeName): boolean {
    const difference = this.lastWrite(one) - this.lastWrite(other)
    // Two nodes can write with the same timestamp. The type names break the tie, because the order of the parts differs between
    // replicas.
    return difference > 0 || (difference === 0 && one < other)
  }

  private lastWrite(type: CommonTypeName): Timestamp {
    if (type === 'string') return lastWrite(this.register('string', ''))
    const part = this.#parts?.get(type)
    if (part === undefined) return 0
    if (part.last === undefined) {
      part.last = 0
      for (const [, register] of part.registers) part.last = Math.max(part.last, lastWrite(register))
    }
    return part.last
  }

  /** The string that clients see. */
  get string(): string | undefined {
    return this.#string === undefined ? undefined : stringOf(this.#string)
  }

  /** The expiry in Unix milliseconds, or Infinity. Among siblings, the latest expiry wins. */
  get expiresAt(): number {
    if (this.#expiry === undefined) return Number.POSITIVE_INFINITY
    if (this.#expiry instanceof LoneValue) return this.#expiry.value
    const { values } = this.#expiry
    return values.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...values.map(({ value }) => value))
  }

  /** A live view of the sorted set, by score. */
  get order(): Order<Scored> {
    const own = this.#parts?.get('sortedSet')
    if (own === undefined) return orderByScore([])
    own.order ??= orderByScore(
      [...this.registers('sortedSet')].flatMap(([member, register]) => {
        const score = scoreOf(register)
        return score === undefined ? [] : [{ member, score }]
      }),
    )
    return own.order
  }

  /** A live view of the members or fields, in hash order. */
  *byHash(part: Exclude<PartName, SinglePart>): Steps<HashOrder> {
    const own = this.#parts?.get(part)
    if (own === undefined) return orderByHash([])
    own.byHash ??= orderByHash([])
    const order = own.byHash
    if (own.isHashed) return order
    yield* eachInSteps(this.registers(part), ([field, register]) => {
      const one = hashed(field)
      if (hasValue(register) && order.find(one) === undefined) order.add(one)
    })
    own.isHashed = true
    return order
  }

  /** A live view of the list. */
  get elements(): Elements {
    const registers = this.#parts?.get('list')?.registers
    return registers instanceof ListRegisters ? registers.elements : orderElements([])
  }

  /** A live view of the stream's entries. */
  get entries(): StreamEntries {
    const registers = this.#parts?.get('stream')?.registers
    return registers instanceof StreamRegisters ? registers.entries : noEntries
  }

  get producers(): StreamProducers | undefined {
    const registers = this.#parts?.get('stream')?.registers
    return registers instanceof StreamRegisters ? registers.producers : undefined
  }

  /** A live view of the stream's consumer groups. */
  get groups(): ReadonlyMap<string, StreamGroup> {
    const registers = this.#parts?.get('stream')?.registers
    return registers instanceof StreamRegisters ? registers.groups : new Map()
  }

  /** How many fields or members the part has. */
  count(part: Exclude<PartName, SinglePart>): number {
    return this.#parts?.get(part)?.liveCount ?? 0
  }

  /** How many fields or members all parts have together. */
  get elementCount(): number {
    let count = 0
    if (this.#parts !== undefined) for (const { liveCount } of this.#parts.values()) count += liveCount
    return count
  }

  /** All registers of a part with their fields, including tombstones. */
  registers<P extends PartName>(part: P): Iterable<[string, PartRegisters[P]]> {
    const single = isSingle(part) ? this.single(part) : undefined
    const registers = single === undefined ? (this.#parts?.get(part)?.registers ?? []) : [['', single]]
    return registers as Iterable<[string, PartRegisters[P]]>
  }

  /** The names of the parts that were ever written. */
  get parts(): readonly PartName[] {
    const names: PartName[] = [...(this.#parts?.keys() ?? [])]
    if (this.#string !== undefined) names.push('string')
    if (this.#expiry !== undefined) names.push('expiry')
    return names
  }

  private single(part: SinglePart): Register<unknown> | undefined {
    return part === 'string' ? this.#string : this.#expiry
  }

  private setSingle(part: SinglePart, register: Register<unknown> | undefined): void {
    if (part === 'string') this.#string = register as StringRegister | undefined
    else this.#expiry = register as PartRegisters['expiry'] | undefined
  }
}

/** Whether writes to the key must go through Paxos, because Paxos wrote its string. */
export function isLinearizable(crdtKey: CrdtKey | undefined): boolean {
  return crdtKey?.register('string', '').values.some(({ actor }) => actor === casActor) ?? false
}

function newRegisters(part: PartName, seed: number): Part['registers'] {
  if (part === 'hash') return new HashRegisters(seed)
  return part === 'list' ? new ListRegisters() : part === 'stream' ? new StreamRegisters() : new StringMap()
}

function isSingle(part: PartName): part is SinglePart {
  return part === 'string' || part === 'expiry'
}

export interface RegisterChange {
  readonly before: Register<unknown>
  readonly after: Register<unknown>
}

function moveMember(order: Order<Scored>, member: string, before: ScoreRegister, after: ScoreRegister): void {
  const [old, score] = [scoreOf(before), scoreOf(after)]
  if (old === score) return
  if (old !== undefined) order.remove({ member, score: old })
  if (score !== undefined) order.add({ member, score })
}
