/** What Redis clients did at the members of a cluster, and saw there. Times are those of one clock. */
export interface SharedHistory {
  readonly texts: readonly TextCall[]
  readonly amounts: readonly AmountCall[]
  readonly items: readonly ItemCall[]
  readonly sessions: readonly SessionCall[]
  readonly agreed: readonly AgreedCall[]
  /** What all members have in the end. Undefined if the cluster did not get so far. */
  readonly final: FinalData | undefined
}

export interface FinalData {
  readonly readAt: number
  /** The copies that still exist. What only another one had is lost with it. */
  readonly copies: ReadonlySet<string>
  /** The text at each place that has one. */
  readonly texts: ReadonlyMap<string, string>
  readonly counters: ReadonlyMap<string, number>
  readonly items: ReadonlySet<string>
  readonly sessions: ReadonlySet<string>
}

export interface SharedCall {
  /** The data of one member. A member that lost its data has another copy when it returns. */
  readonly copy: string
  readonly calledAt: number
  /** Undefined if the outcome is unknown. */
  readonly returnedAt: number | undefined
}

/** A place is a key with a text, or a field of a hash. Each write has a text of its own. Reads without an answer are left out. */
export interface TextCall extends SharedCall {
  readonly register: string
  readonly kind: 'write' | 'remove' | 'read'
  /** The text that was written or read. Undefined: none. */
  readonly text: string | undefined
}

/** An increment. Amounts are positive. */
export interface AmountCall extends SharedCall {
  readonly counter: string
  readonly amount: number
  /** The counter after it, as the member has answered. */
  readonly sum: number | undefined
}

/** Each item is added to the set once at most. */
export interface ItemCall extends SharedCall {
  readonly kind: 'add' | 'remove'
  readonly item: string
  /** Whether the member had the item and removed it. Undefined for `add`, and if the outcome is unknown. */
  readonly hasRemoved: boolean | undefined
}

/** A key that is written once, and ends. */
export interface SessionCall extends SharedCall {
  readonly key: string
  /** Undefined: longer than any run. */
  readonly lifeMs: number | undefined
}

/** A request that a majority decides. */
export interface AgreedCall extends SharedCall {
  readonly key: string
  readonly request: /** Writes `owner` if nobody owns the key. */
    | { readonly kind: 'take'; readonly owner: string }
    /** Removes the key if it belongs to `owner`. */
    | { readonly kind: 'release'; readonly owner: string }
    /** Counts on. */
    | { readonly kind: 'next' }
  /** `take`: the owner before, or null. `release`: whether the key was removed. `next`: the number. */
  readonly output: string | number | boolean | null | undefined
}
