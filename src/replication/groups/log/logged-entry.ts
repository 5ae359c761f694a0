import { decodeConfiguration, type Entry, entryKind } from '../../raft/index.ts'
import type { Member } from '../contract/index.ts'
import { publicMembers } from '../membership/index.ts'
import { decodeEnvelope } from './proposals.ts'

/** A log entry as inspection tools show it, without its envelope. */
export interface LoggedEntry {
  readonly index: number
  readonly term: number
  /** Size of its payload in bytes. */
  readonly size: number
  readonly content:
    | { readonly kind: 'noop' }
    /** `timeMs` is the wall clock of the leader that received the command. */
    | { readonly kind: 'command'; readonly timeMs: number; readonly command: Uint8Array }
    | { readonly kind: 'configuration'; readonly members: readonly Member[] }
}

/** Error: `format-unsupported` for an entry of a newer build. */
export function loggedEntry({ index, term, kind, payload }: Entry): LoggedEntry {
  return { index, term, size: payload.length, content: contentOf(kind, payload) }
}

function contentOf(kind: Entry['kind'], payload: Uint8Array): LoggedEntry['content'] {
  if (kind === entryKind.noop) return { kind: 'noop' }
  if (kind === entryKind.configuration) {
    return { kind: 'configuration', members: publicMembers(decodeConfiguration(payload)) }
  }
  const { timeMs, command } = decodeEnvelope(payload)
  return { kind: 'command', timeMs, command }
}
