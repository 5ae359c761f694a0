/** The requests and replies of Redis clients at the members of a cluster. Times are those of one clock. */
export interface SharedHistory {
  readonly texts: readonly TextCall[]
  readonly amounts: readonly AmountCall[]
  readonly items: readonly ItemCall[]
  readonly sessions: readonly SessionCall[]
  readonly agreed: readonly AgreedCall[]
  /** The data on which all members have converged. Undefined if the cluster did not get so far. */
  readonly final: FinalData | undefined
}

export interface FinalData {
  readonly readAt: number
  /** The replicas that still exist. Writes that only another one had are lost with it. */
  readonly copies: ReadonlySet<string>
  /** The value of each register that has one. */
  readonly texts: ReadonlyMap<string, string>
  readonly counters: ReadonlyMap<string, number>
  readonly items: ReadonlySet<string>
  readonly sessions: ReadonlySet<string>
}

export interface SharedCall {
  /** The replica that served the call. A member that lost its data is another replica when it returns. */
  readonly copy: string
  readonly calledAt: number
  /** Undefined if the outcome is unknown. */
  readonly returnedAt: number | undefined
}

/** A register is a string key or a field of a hash. Each write has a unique value. Reads without a reply are left out. */
export interface TextCall extends SharedCall {
  readonly register: string
  readonly kind: 'write' | 'remove' | 'read'
  /** The value that was written or read. Undefined: none. */
  readonly text: string | undefined
}

/** An increment. Amounts are positive. */
export interface AmountCall extends SharedCall {
  readonly counter: string
  readonly amount: number
  /** The counter after it, as in the reply. */
  readonly sum: number | undefined
}

/** An add or removal of a set member. Each item is added at most once. */
export interface ItemCall extends SharedCall {
  readonly kind: 'add' | 'remove'
  readonly item: string
  /** Whether the member had the item and removed it. Undefined for `add`, and if the outcome is unknown. */
  readonly hasRemoved: boolean | undefined
}

/** The write of a key with a TTL. Each key is written once. */
export interface SessionCall extends SharedCall {
  readonly key: string
  /** The TTL, or undefined if it is longer than any run. */
  readonly lifeMs: number | undefined
}

/** A request that a majority decides. */
export interface AgreedCall extends SharedCall {
  readonly key: string
  readonly request: /** Writes `owner` if nobody owns the key. */
    | { readonly kind: 'take'; readonly owner: string }
    /** Removes the key if it belongs to `owner`. */
    | { readonly kind: 'release'; readonly owner: string }
    /** Increments a counter. */
    | { readonly kind: 'next' }
  /** `take`: the owner before, or null. `release`: whether the key was removed. `next`: the number. */
  readonly output: string | number | boolean | null | undefined
}
