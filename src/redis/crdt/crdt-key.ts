import { eachInSteps, type Steps, StringMap } from '../../base/util/index.ts'
import { LoneValue, type Timestamp } from '../clocks/index.ts'
import { type HashOrder, hashed, orderByHash } from './hash-order.ts'
import { HashRegisters } from './hash-registers.ts'
import { type Elements, ListRegisters, orderElements } from './list-registers.ts'
import { casActor, emptyRegister, hasValue, lastWrite, mergeRegisters, type Register } from './register.ts'
import { type ScoreRegister, scoreOf } from './score.ts'
import { orderByScore, type ScoreOrder } from './score-order.ts'
import type { StreamGroup } from './stream-groups.ts'
import { orderEntries, type StreamEntries, StreamRegisters } from './stream-registers.ts'
import { type StringRegister, stringOf } from './string.ts'

/** The places of each part. */
export interface PartRegisters {
  /** One place, with the field ''. */
  readonly string: StringRegister
  readonly set: Register<true, never>
  readonly hash: StringRegister
  readonly sortedSet: ScoreRegister
  /** The fields are positions: numbers in their shortest form. */
  readonly list: StringRegister
  /** `StreamRegisters` explains the fields. */
  readonly stream: StringRegister
  /** One place, with the field ''. Milliseconds since 1970, or Infinity. */
  readonly expiry: Register<number, never>
}

export type PartName = keyof PartRegisters
/** The parts that are a type of Redis. A key shows one of them. */
export type TypeName = Exclude<PartName, 'expiry'>

type SinglePart = 'string' | 'expiry'

interface FieldUpdate {
  readonly part: PartName
  readonly field: string
  readonly register: Register<unknown>
}

/** The places of one type with members or fields. */
interface Part {
  readonly registers: StringMap<Register<unknown>> | HashRegisters | ListRegisters | StreamRegisters
  /** How many places have a value. */
  liveCount: number
  /** The last write that clients see. Undefined if it was removed, until somebody asks. */
  last: Timestamp | undefined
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
export class CrdtKey {
  /** See `CrdtMap.use`. */
  lastUse = 0
  #string: StringRegister | undefined
  #expiry: PartRegisters['expiry'] | undefined
  #parts: Map<PartName, Part> | undefined

  constructor(string?: StringRegister, expiry?: PartRegisters['expiry']) {
    this.#string = string
    this.#expiry = expiry
  }

  /** The place of the text, if the key has no places with fields. */
  get onlyString(): StringRegister | undefined {
    return this.#parts === undefined ? this.#string : undefined
  }

  get expiry(): PartRegisters['expiry'] | undefined {
    return this.#expiry
  }

  /** The place of a field, or an empty one. */
  register<P extends PartName>(part: P, field: string): PartRegisters[P] {
    const register = isSingle(part) ? this.single(part) : this.#parts?.get(part)?.registers.get(field)
    return (register ?? emptyRegister) as PartRegisters[P]
  }

  /**
   * Merges an update into its place, and returns the places before and after. `isSuccessor`: it was made from the one that is
   * here, so nothing of that is missing in it. `seed` is that of `PackedKeys`.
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

  /** These fields of the hash will be asked for soon. */
  prefetch(fields: readonly string[]): void {
    const registers = this.#parts?.get('hash')?.registers
    if (registers instanceof HashRegisters) registers.prefetch(fields)
  }

  /** Forgets a removed place. Returns false if it has a value or does not exist. */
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
  get type(): TypeName | undefined {
    let type: TypeName | undefined =
      this.#string !== undefined && hasValue(this.#string) ? 'string' : undefined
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

  private lastWrite(type: TypeName): Timestamp {
    if (type === 'string') return lastWrite(this.register('string', ''))
    const part = this.#parts?.get(type)
    if (part === undefined) return 0
    if (part.last === undefined) {
      part.last = 0
      for (const [, register] of part.registers) part.last = Math.max(part.last, lastWrite(register))
    }
    return part.last
  }

  /** The text that clients see. */
  get string(): string | undefined {
    return this.#string === undefined ? undefined : stringOf(this.#string)
  }

  /** When the key ends, in milliseconds since 1970: Infinity for never. */
  get expiresAt(): number {
    if (this.#expiry === undefined) return Number.POSITIVE_INFINITY
    if (this.#expiry instanceof LoneValue) return this.#expiry.value
    const { values } = this.#expiry
    return values.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...values.map(({ value }) => value))
  }

  /** The members of the sorted set by their scores. It follows all later changes. */
  get order(): ScoreOrder {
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

  /** The members or fields by the hashes of their names. It follows all later changes. */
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

  /** The elements of the list. They follow all later changes. */
  get elements(): Elements {
    const registers = this.#parts?.get('list')?.registers
    return registers instanceof ListRegisters ? registers.elements : orderElements([])
  }

  /** The entries of the stream. They follow all later changes. */
  get entries(): StreamEntries {
    const registers = this.#parts?.get('stream')?.registers
    return registers instanceof StreamRegisters ? registers.entries : orderEntries()
  }

  /** The groups of the stream. They follow all later changes. */
  get groups(): ReadonlyMap<string, StreamGroup> {
    const registers = this.#parts?.get('stream')?.registers
    return registers instanceof StreamRegisters ? registers.groups : new Map()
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

function moveMember(order: ScoreOrder, member: string, before: ScoreRegister, after: ScoreRegister): void {
  const [old, score] = [scoreOf(before), scoreOf(after)]
  if (old === score) return
  if (old !== undefined) order.remove({ member, score: old })
  if (score !== undefined) order.add({ member, score })
}
