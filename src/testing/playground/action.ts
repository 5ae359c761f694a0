/**
 * The actions on the cluster. Scenes, links and buttons all use the same words:
 *
 *     cut n1 n2          nothing gets from one to the other, in both directions
 *     block n1 n2        nothing gets from n1 to n2; the way back stays open
 *     mend n1 n2         both directions are open again
 *     isolate n1         cuts all links of n1
 *     part n1 n2         these two reach each other, and nobody else
 *     rejoin n1          mends all links of n1
 *     stop n1            ends the program
 *     unplug n1          cuts the power
 *     pause n1           the program does nothing, like one that collects garbage for long
 *     start n1           starts the program, or continues a paused one
 *     write n1 x 5       a client of n1 writes x = 5
 *     read n1 x          a client of n1 reads x
 *     watch n1 x         n1 tells a client of each change of x
 *     lease n1 x ann 1   a client of n1 writes x = ann with a lease of 1 second
 *     renew n1 x         the same client renews that lease. n1 must lead
 *     once n1 x 5 7      a client of n1 writes x = 5, and calls that its request 7
 */
const nodesOf = {
  cut: 2,
  block: 2,
  mend: 2,
  isolate: 1,
  part: 2,
  rejoin: 1,
  stop: 1,
  unplug: 1,
  pause: 1,
  start: 1,
  write: 1,
  read: 1,
  watch: 1,
  lease: 1,
  renew: 1,
  once: 1,
} as const
const wordsOf: Partial<Record<Verb, number>> = { write: 2, read: 1, watch: 1, lease: 3, renew: 1, once: 3 }
const wordPattern = /^[\w-]{1,12}$/

export type Verb = keyof typeof nodesOf
export const verbs: readonly Verb[] = Object.keys(nodesOf) as Verb[]

export interface Action {
  readonly verb: Verb
  readonly nodes: readonly string[]
  /** The arguments after the nodes: the key, and for some verbs a value and a number. */
  readonly words: readonly string[]
}

/** Returns undefined if the text is not a valid action on these nodes. */
export function parseAction(text: string, nodes: readonly string[]): Action | undefined {
  const [verb = '', ...rest] = text.split(' ')
  if (!isVerb(verb)) return undefined
  const count = nodesOf[verb]
  const named = rest.slice(0, count)
  const words = rest.slice(count)
  const areNodes = named.length === count && named.every((name) => nodes.includes(name))
  const areWords = words.length === (wordsOf[verb] ?? 0) && words.every((word) => wordPattern.test(word))
  return areNodes && areWords && new Set(named).size === count ? { verb, nodes: named, words } : undefined
}

function isVerb(text: string): text is Verb {
  return Object.hasOwn(nodesOf, text)
}
