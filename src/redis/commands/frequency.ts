// The access counter of the LFU policies, as in `evict.c` of Redis: it grows logarithmically, and shrinks while a key is idle.

export interface Lfu {
  /** With 10, the counter reaches its maximum after a million uses. */
  readonly logFactor: number
  /** The counter loses 1 in this time. 0: never. */
  readonly decayMinutes: number
}

/** The counter of a new key. It is above 0, so that the key can gather uses before it is evicted. */
export const newKeyFrequency = 5
const frequencyMax = 255

/** The counter after a use. `random` is in [0, 1). */
export function raisedFrequency(counter: number, { logFactor }: Lfu, random: number): number {
  const isRaised = random * (Math.max(0, counter - newKeyFrequency) * logFactor + 1) < 1
  return isRaised ? Math.min(counter + 1, frequencyMax) : counter
}

export function decayedFrequency(counter: number, { decayMinutes }: Lfu, idleMinutes: number): number {
  return decayMinutes === 0 ? counter : Math.max(0, counter - Math.floor(idleMinutes / decayMinutes))
}
