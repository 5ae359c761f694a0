import type { ReportedLock } from '../page-data.ts'
import type { ListedGroup, ReportedTopic } from '../topic-data.ts'
import { type KeyVersion, RequestError } from './api.ts'
import { fromBase64, leaseName, nameOf } from './bytes.ts'
import { deleteGroup, deleteKey, endLease, moveGroup, readLeaseKeys } from './changes.ts'
import type { Action, Confirmations } from './confirmations.ts'
import { countOf, countText, listText } from './format.ts'
import type { KeyEditor } from './key-editor.ts'
import { recordCountOf } from './sums.ts'

/** What views need to offer changes. A view that gets no tools is read-only. */
export interface Tools {
  readonly editor: KeyEditor
  readonly confirmations: Confirmations
  /** Reads what is shown again, after a change. */
  refresh(): void
}

/** How many keys of a lease a confirmation names. */

const namesMax = 5

export function deleteKeyAction(key: Uint8Array, base: KeyVersion, done: () => void): Action {
  return {
    id: `delete ${nameOf(key)}`,
    label: 'Delete',
    effect: `Programs that read ${nameOf(key)} will not find it any more. You can bring its value back until you leave this key.`,
    confirm: 'Delete the key',
    async run() {
      const wasDeleted = await deleteKey(key, base)
      done()
      if (!wasDeleted) {
        throw new RequestError('outdated', 'Somebody has changed this key meanwhile. It was not deleted.')
      }
    },
  }
}

/** `id` is a number with sign, as text. */
export function endLeaseAction(id: string, done: () => void): Action {
  return {
    id: `end ${id}`,
    label: 'End this lease',
    effect: () => keysText(id),
    confirm: 'End the lease',
    run: () => endLease(id).then(done),
  }
}

/** Ends the lease of the owner, because programs watch their lease and not the key of their lock. */
export function releaseAction({ name, contenders }: ReportedLock, done: () => void): Action | undefined {
  const [owner, next] = contenders
  if (owner === undefined || owner.lease === '0') return undefined
  const lock = nameOf(fromBase64(name))
  return {
    id: `release ${owner.key}`,
    label: 'Release',
    effect: async () =>
      `The owner loses ${lock} at once${next === undefined ? '' : ', and the next one gets it'}. ` +
      `If its program is still at work, it may not notice soon. ${await keysText(owner.lease)}`,
    confirm: 'Take the lock away',
    run: () => endLease(owner.lease).then(done),
  }
}

async function keysText(lease: string): Promise<string> {
  const keys = await readLeaseKeys(lease)
  const names = keys.slice(0, namesMax).map(nameOf)
  const rest = keys.length - names.length
  const list = listText(rest > 0 ? [...names, `${countText(rest)} more`] : names)
  return keys.length === 0
    ? `Lease ${leaseName(lease)} has no keys.`
    : `Lease ${leaseName(lease)} ends with its ${countOf(keys.length, 'key')}: ${list}.`
}

/** `to`: as in `moveGroup`. */
export function moveGroupAction(
  { group, topic, to }: { readonly group: ListedGroup; readonly topic: ReportedTopic; readonly to: string },
  done: () => void,
): Action {
  const records = (count: number | undefined): string =>
    count === undefined ? 'records' : countOf(count, 'record')
  const all = recordCountOf(topic.partitions)
  const lag = group.lags.find((each) => each.topic === topic.name)
  const unread = lag?.isPartial ? undefined : lag?.records
  const effect =
    to === 'start'
      ? `${group.name} reads all ${records(all)} of ${topic.name} again.`
      : to === 'end'
        ? `${group.name} never reads the ${records(unread)} of ${topic.name} that it has not read yet, ` +
          'nor those that arrive before you confirm.'
        : `${group.name} continues with the records of ${topic.name} from ${new Date(Number(to)).toLocaleString()} on. ` +
          'It reads newer ones again, and leaves out older ones that it has not read.'
  return {
    id: `move ${topic.name} ${group.name}`,
    label: 'Move',
    effect,
    confirm: 'Move the group',
    run: () => moveGroup(group.name, topic.name, to).then(done),
  }
}

export function deleteGroupAction({ name }: ListedGroup, done: () => void): Action {
  return {
    id: `delete group ${name}`,
    label: 'Delete',
    effect: `${name} forgets how far it has read its topics. If its program starts again, its settings say where it begins.`,
    confirm: 'Delete the group',
    run: () => deleteGroup(name).then(done),
  }
}
