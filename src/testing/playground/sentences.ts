import type { Role } from '../../replication/raft/index.ts'
import type { Action } from './action.ts'

/** One plain sentence about something that has just happened. */
export interface Sentence {
  readonly atMs: number
  readonly text: string
  /** `action`: somebody did it to the cluster. The others are what the cluster did. */
  readonly kind: 'action' | 'election' | 'write' | 'log'
}

export interface RoleFacts {
  readonly name: string
  readonly role: Role
  readonly before: Role
  readonly term: number
  /** The cause of the change, as module raft logs it. */
  readonly cause: string
  /** Votes of this term for the node, with its own. */
  readonly votes: number
  readonly nodes: number
}

/** Returns the sentence about a change of role, or undefined if the change is not worth one. */
export function sentenceOfRole(facts: RoleFacts): string | undefined {
  const { name, role, before, term, cause, votes, nodes } = facts
  if (role === 'pre-candidate') {
    const reason = cause.startsWith('found') ? 'finds the leader down' : 'has not heard a leader for too long'
    return `${name} ${reason}. It asks who would vote for it.`
  }
  if (role === 'candidate') return `${name} can win, so it begins term ${term} and asks for votes.`
  if (role === 'leader') return `${name} got ${votes} of ${nodes} votes and leads term ${term}.`
  if (before === 'leader') {
    return cause.startsWith('heard no majority')
      ? `${name} hears from no majority any more, so it stops leading.`
      : `${name} learns of term ${term}: it leads no more.`
  }
  if (cause === 'lost the election') return `${name} did not get enough votes in term ${term}.`
  return undefined
}

export function sentenceOfAction({ verb, nodes, words }: Action): string {
  const [one = '', other = ''] = nodes
  const [key = '', value = '', number = ''] = words
  switch (verb) {
    case 'cut':
      return `The link between ${one} and ${other} is cut.`
    case 'block':
      return `Nothing gets from ${one} to ${other} any more. The way back is open.`
    case 'mend':
      return `The link between ${one} and ${other} works again.`
    case 'isolate':
      return `${one} is cut off from all others.`
    case 'part':
      return `${one} and ${other} are cut off from all others.`
    case 'rejoin':
      return `All links of ${one} work again.`
    case 'stop':
      return `The program on ${one} ends.`
    case 'unplug':
      return `${one} loses its power.`
    case 'pause':
      return `${one} is frozen: it does nothing, and knows nothing of it.`
    case 'start':
      return `${one} is back.`
    case 'write':
      return `A client asks ${one} to write ${key} = ${value}.`
    case 'read':
      return `A client asks ${one} for ${key}.`
    case 'watch':
      return `A client asks ${one} to tell it when ${key} changes.`
    case 'lease':
      return `A client asks ${one} for a lease of ${number} s, and writes ${key} = ${value} with it.`
    case 'renew':
      return `The client renews the lease of ${key}.`
    case 'once':
      return `A client sends its request ${number} to ${one}: write ${key} = ${value}.`
  }
}
