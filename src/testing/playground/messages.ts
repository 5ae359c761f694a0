import { entryHeadBytes, type PeerMessage } from '../../replication/groups/index.ts'
import { entryKind } from '../../replication/raft/index.ts'
import { textOfCommand } from './entry-texts.ts'
import type { SendingConnection } from './message-watcher.ts'

/** The purpose of a message. Messages that only keep connections open are not shown. */
export type MessageKind =
  | 'heartbeat'
  | 'heartbeat-answer'
  | 'vote-request'
  | 'vote-yes'
  | 'vote-no'
  | 'entries'
  | 'stored'
  | 'refused'
  | 'commit'
  | 'forwarded'
  | 'read'
  | 'snapshot'

export interface ShownMessage {
  readonly kind: MessageKind
  /** Its payload, in a few characters. */
  readonly text: string
  /** The Raft term, or 0 if the message has none. */
  readonly term: number
  /** True for a pre-vote, which asks for votes without raising the term. */
  readonly isPreVote: boolean
}

export interface TravellingMessage extends ShownMessage {
  readonly id: number
  readonly from: string
  readonly to: string
  readonly connection: SendingConnection
  sentMs: number
  /** When it arrives if nothing stops it. */
  arrivesMs: number
  /** The fraction of its way, 0 to 1, that it had covered at `sentMs`. */
  begin: number
  /** The fraction of its way at which a cut link holds it, if one does. */
  heldAt: number | undefined
}

/** Undefined for messages that are not shown. */
export function shownMessage(message: PeerMessage): ShownMessage | undefined {
  const show = (kind: MessageKind, text = ''): ShownMessage => ({
    kind,
    text,
    term: 'term' in message ? message.term : 0,
    isPreVote: 'pre' in message && message.pre,
  })
  switch (message.kind) {
    case 'heartbeat':
      return show('heartbeat')
    case 'heartbeatResponse':
      return show('heartbeat-answer')
    case 'voteRequest':
      return show('vote-request', 'vote?')
    case 'voteResponse':
      return message.granted ? show('vote-yes', 'yes') : show('vote-no', 'no')
    case 'appendRequest': {
      const last = message.entries.at(-1)
      if (last === undefined) return show('commit')
      if (message.entries.length > 1) return show('entries', `${message.entries.length} entries`)
      const isCommand = last.kind === entryKind.command
      const text = isCommand ? textOfCommand(last.payload.subarray(entryHeadBytes)) : ''
      return show('entries', text)
    }
    case 'appendResponse':
      return message.accepted ? show('stored', '✓') : show('refused', '✗')
    case 'forwardInTerm':
      return show('forwarded', message.commands.map(({ command }) => textOfCommand(command)).join(' '))
    case 'readIndexRequest':
      return show('read', 'read?')
    case 'readIndexResponse':
      return show('read', `≥ ${message.index}`)
    case 'installSnapshot':
    case 'snapshotPart':
      return show('snapshot', 'state')
    default:
      return undefined
  }
}

/** How far the message is, from 0 (just sent) to 1 (arrived). */
export function progressOf(message: TravellingMessage, nowMs: number): number {
  const { sentMs, arrivesMs, begin, heldAt } = message
  const share = Math.min(1, Math.max(0, (nowMs - sentMs) / (arrivesMs - sentMs)))
  return Math.min(begin + (1 - begin) * share, heldAt ?? 1)
}
