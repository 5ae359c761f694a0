import { assert, type ErrorCode, emptyBytes, QuorateError, utf8Encode } from '../../base/util/index.ts'
import type { Compare, RequestOp, TransactRequest } from '../../etcd/codec/index.ts'
import type { KeyAccess, Transaction } from '../../kafka/jobs/index.ts'
import { GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import { prefixEnd } from './key-level.ts'
import { localRange, type VisitorCalls } from './own-calls.ts'

export const noKeysText = 'This server shows no keys, because it runs with --enable-grpc-gateway=false.'

const attemptsMax = 5
/** etcd's numbers for "the revision of the last change is equal". */
const sameRevision = { target: 2, result: 0, version: 0, createRevision: 0, value: emptyBytes, lease: 0n }
const plainPut = { lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false }
/** After most of these, a removal of dead letters goes on in another way. */
const refusals: ReadonlyMap<number, ErrorCode> = new Map([
  [grpcStatus.unauthenticated, 'auth-failed'],
  [grpcStatus.unimplemented, 'unimplemented'],
  [grpcStatus.invalidArgument, 'request-too-large'],
  [grpcStatus.resourceExhausted, 'disk-full'],
])
const linearizable = { serializable: false, keysOnly: false }

type KeyCalls = Pick<VisitorCalls, 'range' | 'transact'>
type TopicRecord = TransactRequest['records'][number]

/** The keys of job queues, with the permissions of a visitor. Errors are a QuorateError, like those of the Kafka client. */
export class VisitorKeys implements KeyAccess {
  readonly #calls: KeyCalls | undefined

  /** Undefined: the console has no keys. */
  constructor(calls: KeyCalls | undefined) {
    this.#calls = calls
  }

  /** The texts of the keys from `prefix + from` on, with their names after the prefix. */
  async list(prefix: string, from: string, limit: number): Promise<{ name: string; text: string }[]> {
    const range = localRange(utf8Encode(prefix + from), prefixEnd(utf8Encode(prefix)), {
      ...linearizable,
      limit,
    })
    const { kvs } = await this.#call((calls) => calls.range(range))
    return kvs.map(({ key, value }) => ({ name: textOf(key).slice(prefix.length), text: textOf(value) }))
  }

  /** Runs `work` again if a key that it has read has changed before its writes. */
  async runTransaction<Result>(work: (keys: Transaction) => Promise<Result>): Promise<Result> {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const compare: Compare[] = []
      const success: RequestOp[] = []
      const records: TopicRecord[] = []
      const result = await work(this.#recorder(compare, success, records))
      if (success.length === 0) return result
      if (await this.#call((calls) => calls.transact({ compare, success, failure: [] }, records)))
        return result
    }
    throw new QuorateError('overloaded', 'Others keep changing the keys of this queue. Try again.')
  }

  #recorder(conditions: Compare[], writes: RequestOp[], records: TopicRecord[]): Transaction {
    return {
      getText: async (name) => {
        const key = utf8Encode(name)
        const { kvs } = await this.#call((calls) => calls.range(localRange(key, emptyBytes, linearizable)))
        conditions.push({ ...sameRevision, key, rangeEnd: emptyBytes, modRevision: kvs[0]?.modRevision ?? 0 })
        return kvs[0] && textOf(kvs[0].value)
      },
      put(name, text, options) {
        assert(options?.ttlSeconds === undefined, 'the console ends no job')
        const requestPut = { ...plainPut, key: utf8Encode(name), value: utf8Encode(text) }
        writes.push({ kind: 'requestPut', requestPut })
      },
      delete(name) {
        const requestDeleteRange = { key: utf8Encode(name), rangeEnd: emptyBytes, prevKv: false }
        writes.push({ kind: 'requestDeleteRange', requestDeleteRange })
      },
      append({ headers: named, timeMs: timestamp, ...record }) {
        const headers = Object.entries(named).map(([name, value]) => ({
          name,
          value: typeof value === 'string' ? utf8Encode(value) : value,
        }))
        records.push({ ...record, headers, timestamp })
      },
    }
  }

  async #call<Result>(work: (calls: KeyCalls) => Promise<Result>): Promise<Result> {
    if (this.#calls === undefined) throw new QuorateError('unimplemented', noKeysText)
    try {
      return await work(this.#calls)
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error
      if (error.status === grpcStatus.permissionDenied)
        throw new QuorateError('permission-denied', 'no permission for the keys of the queue')
      throw new QuorateError(refusals.get(error.status) ?? 'no-leader', error.message)
    }
  }
}

function textOf(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes)
}
