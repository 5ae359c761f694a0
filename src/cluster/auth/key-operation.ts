import type { LeaseId } from '../../base/util/index.ts'

/** Half-open interval [key, rangeEnd). An empty `rangeEnd` selects one key, a single zero byte all keys from `key` on. */
export interface KeyInterval {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
}

/** The parts of an operation on keys that permissions depend on. `previous`: the response shows the old values. */
export type KeyOperation =
  | ({ readonly kind: 'range' } & KeyInterval)
  | ({ readonly kind: 'deleteRange'; readonly previous: boolean } & KeyInterval)
  | { readonly kind: 'put'; readonly key: Uint8Array; readonly lease: LeaseId; readonly previous: boolean }
  | {
      readonly kind: 'transaction'
      readonly compare: readonly KeyInterval[]
      readonly success: readonly KeyOperation[]
      readonly failure: readonly KeyOperation[]
    }
