import { utf8Decode } from '../../base/util/index.ts'
import { decodeCommand, type WriteCommand } from '../../etcd/mvcc/index.ts'
import { entryHeadBytes } from '../../replication/groups/index.ts'
import { type Entry, entryKind } from '../../replication/raft/index.ts'

/** Short descriptions of log entries. Index and term identify an entry in the whole cluster. */
export class EntryTexts {
  readonly #texts = new Map<string, string>()

  note(entries: readonly Entry[]): void {
    for (const entry of entries) this.#texts.set(keyOf(entry), textOfEntry(entry))
  }

  /** Returns the text of an entry. It is empty for entries without a command of a client. */
  textOf(place: { readonly index: number; readonly term: number }): string {
    return this.#texts.get(keyOf(place)) ?? ''
  }
}

function keyOf({ index, term }: { readonly index: number; readonly term: number }): string {
  return `${term} ${index}`
}

function textOfEntry({ kind, payload }: Entry): string {
  return kind === entryKind.command ? textOfCommand(payload.subarray(entryHeadBytes)) : ''
}

export function textOfCommand(command: Uint8Array): string {
  return textOfWrite(decodeCommand(command).write)
}

function textOfWrite(write: WriteCommand): string {
  switch (write.kind) {
    case 'put':
      return `${textOf(write.key)}=${textOf(write.value)}`
    case 'deleteRange':
      return `−${textOf(write.key)}`
    case 'leaseGrant':
      return `lease ${write.ttlSeconds} s`
    case 'leaseRevoke':
      return 'lease ends'
    default:
      return ''
  }
}

function textOf(bytes: Uint8Array): string {
  return utf8Decode(bytes) ?? '?'
}
