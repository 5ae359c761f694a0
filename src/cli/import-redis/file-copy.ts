import { formatDouble } from '../../redis/codec/index.ts'
import type { FileItem, Part } from '../../redis/rdb/index.ts'
import type { Command } from '../shared/redis-connection.ts'
import type { HeldTtls } from './held-ttls.ts'
import type { Visitor } from './rdb-file.ts'
import type { Survey } from './survey.ts'
import type { Target } from './target.ts'

type Key = Extract<FileItem, { kind: 'key' }>

export interface FileCopyOptions {
  readonly target: Target
  readonly survey: Survey
  /** True if the target may already have a key of the same name, which is then deleted first. */
  readonly replaces: boolean
  /** Undefined if no command stream follows the file. Expired keys and fields are then left out. */
  readonly heldTtls: HeldTtls | undefined
}

/** A command for a large key carries about so many bytes. */
const pieceBytes = 64 * 1024
const argumentBytes = 16
/** The highest double below 2^63. */
const expiryMax = 2 ** 63 - 1_024
const adders = {
  string: '',
  list: 'RPUSH',
  set: 'SADD',
  sortedSet: 'ZADD',
  hash: 'HSET',
  stream: '',
  json: '',
} as const

/** The second pass over a file. It writes each key with ordinary commands, a large one in pieces. */
export class FileCopy implements Visitor {
  copiedCount = 0
  expiredCount = 0
  libraryCount = 0
  readonly #options: FileCopyOptions
  /** The key that is being copied. Undefined while the parts of an expired key are skipped. */
  #key: Key | undefined
  #keyNumber = 0
  #piece: string[] = []
  #pieceBytes = 0
  /** The commands that set the TTLs of the fields in `#piece`. */
  #afterPiece: Command[] = []

  constructor(options: FileCopyOptions) {
    this.#options = options
  }

  visit(item: FileItem): void {
    if (item.kind === 'key') this.#begin(item)
    else if (item.kind === 'library') {
      this.libraryCount++
      this.#options.target.add(0, ['FUNCTION', 'LOAD', 'REPLACE', item.code])
    } else if (item.kind !== 'auxiliary' && item.kind !== 'module' && this.#key !== undefined)
      this.#copy(this.#key, item)
  }

  pause(): Promise<void> | undefined {
    return this.#options.target.isFull ? this.#options.target.flush() : undefined
  }

  /** Completes the last key. Its TTL comes last, or it could expire half written. */
  end(): void {
    if (this.#key === undefined) return
    const { key, type, expiresAt } = this.#key
    this.#sendPiece(this.#key)
    if (type !== 'string' && Number.isFinite(expiresAt))
      this.#send(['PEXPIREAT', key, this.#time(expiresAt, 'key')])
    this.#key = undefined
  }

  #begin(item: Key): void {
    this.end()
    this.#keyNumber++
    if (this.#isExpired(item.expiresAt)) {
      this.expiredCount++
      return
    }
    this.copiedCount++
    this.#key = item
    if (item.type === 'stream')
      this.#send(['RESTORE', item.key, '0', this.#options.survey.emptyStream(this.#keyNumber), 'REPLACE'])
    else if (item.type !== 'string' && this.#options.replaces) this.#send(['DEL', item.key])
  }

  #copy(owner: Key, part: Part): void {
    const { key, expiresAt } = owner
    switch (part.kind) {
      case 'string':
        this.#send([
          'SET',
          key,
          part.value,
          ...(Number.isFinite(expiresAt) ? ['PXAT', this.#time(expiresAt, 'key')] : []),
        ])
        break
      case 'document':
        this.#send(['JSON.SET', key, '$', part.value])
        break
      case 'element':
      case 'member':
        this.#addToPiece(owner, [part.value])
        break
      case 'scored':
        this.#addToPiece(owner, [formatDouble(part.score), part.member])
        break
      case 'field':
        if (this.#isExpired(part.expiresAt)) break
        this.#addToPiece(owner, [part.field, part.value])
        if (Number.isFinite(part.expiresAt))
          this.#afterPiece.push([
            'HPEXPIREAT',
            key,
            this.#time(part.expiresAt, 'field'),
            'FIELDS',
            '1',
            part.field,
          ])
        break
      case 'entry':
        this.#send(['XADD', key, part.id, ...part.fields])
        break
      case 'state':
        this.#send([
          'XSETID',
          key,
          part.lastId,
          'ENTRIESADDED',
          `${part.addedCount}`,
          'MAXDELETEDID',
          part.deletedId,
        ])
    }
  }

  #addToPiece(owner: Key, args: readonly string[]): void {
    const bytes = args.reduce((sum, { length }) => sum + argumentBytes + length, 0)
    if (this.#pieceBytes + bytes > pieceBytes) this.#sendPiece(owner)
    this.#piece.push(...args)
    this.#pieceBytes += bytes
  }

  #sendPiece({ key, type }: Key): void {
    if (this.#piece.length === 0) return
    for (const command of [[adders[type], key, ...this.#piece], ...this.#afterPiece]) this.#send(command)
    this.#piece = []
    this.#pieceBytes = 0
    this.#afterPiece = []
  }

  #send(command: Command): void {
    this.#options.target.add((this.#key as Key).database, command)
  }

  #isExpired(expiresAt: number): boolean {
    return this.#options.heldTtls === undefined && Number.isFinite(expiresAt) && expiresAt <= Date.now()
  }

  #time(expiresAt: number, of: 'key' | 'field'): string {
    const time = BigInt(Math.min(expiresAt, expiryMax))
    return `${this.#options.heldTtls?.hold(time, of) ?? time}`
  }
}
