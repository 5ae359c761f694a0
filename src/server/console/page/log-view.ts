import { type ComponentChild, h } from 'preact'
import { prefixEnd } from '../key-level.ts'
import type { ClusterReport } from '../page-data.ts'
import { beginningOf, nameOf } from './bytes.ts'
import { countText, sizeText } from './format.ts'
import { leaderOf, nameOfMember } from './health.ts'
import { piecesView } from './list-parts.ts'
import type { LogBrowser, LogChange, LogEntry } from './log-browser.ts'
import { valueText } from './value-text.ts'

const changesShown = 5
const previewBytes = 200
const valueBytesMax = 64 * 1024

/** The entries of the log, the newest first. The name of a member stands beside the last entry that it knows to be committed. */
export function logView(browser: LogBrowser, cluster: ClusterReport | undefined): ComponentChild {
  const { entries, marks, isLive, error } = browser
  const shown = entries.toReversed()
  const places = placesOf(shown, cluster)
  const button = (text: string, isDisabled: boolean, onClick: () => void): ComponentChild =>
    h('button', { type: 'button', class: 'quiet', disabled: isDisabled, onClick }, text)
  return [
    h('h1', {}, 'Log'),
    h('p', { class: 'leader', role: 'status' }, leaderText(cluster)),
    h(
      'p',
      { class: 'quiet-text' },
      'The newest entry comes first. A member stands at the last entry that it knows to be committed.',
    ),
    h(
      'div',
      { class: 'steps' },
      button(isLive ? 'Pause' : 'Show new entries', false, () => browser.setLive(!isLive)),
      button('Older', (entries[0]?.index ?? 0) <= (marks?.firstIndex ?? 0), () => browser.older()),
    ),
    error !== undefined &&
      h(
        'p',
        { class: 'notice bad' },
        error.kind === 'forbidden' ? 'Only users with the role root may read the log.' : error.message,
      ),
    shown.length === 0
      ? error === undefined && h('p', { class: 'quiet-text' }, 'Reading …')
      : h(
          'ol',
          { class: 'records log' },
          shown.map((entry) => entryView(entry, browser, places.get(entry.index) ?? [])),
        ),
    places.get(0)?.map((text) => h('p', { class: 'quiet-text' }, text)),
    marks !== undefined &&
      entries[0]?.index === marks.firstIndex &&
      marks.firstIndex > 1 &&
      h('p', { class: 'quiet-text' }, 'A snapshot has replaced the earlier entries.'),
  ]
}

function leaderText(cluster: ClusterReport | undefined): string {
  const leader = cluster && leaderOf(cluster)
  if (cluster === undefined) return 'Asking the members …'
  if (leader === undefined) return 'There is no leader. The members are electing one.'
  return `${nameOfMember(leader)} leads in term ${leader.report?.term}.`
}

/** Returns the members' names by the index of the entry beside which they stand. Index 0 describes those further behind. */
function placesOf(
  shown: readonly LogEntry[],
  cluster: ClusterReport | undefined,
): ReadonlyMap<number, readonly string[]> {
  const places = new Map<number, string[]>()
  const leader = cluster && leaderOf(cluster)
  const members = cluster?.members.toSorted((left, right) => (left.name < right.name ? -1 : 1)) ?? []
  for (const member of members) {
    const commitIndex = member.report?.commitIndex
    if (commitIndex === undefined) continue
    const place = shown.find(({ index }) => index <= commitIndex)?.index ?? 0
    const name = nameOfMember(member)
    const text = place === 0 ? `${name} is at entry ${countText(commitIndex)}.` : name
    const isLeader = place > 0 && member === leader
    places.set(place, [...(places.get(place) ?? []), isLeader ? `${text}, leader` : text])
  }
  return places
}

function entryView(entry: LogEntry, browser: LogBrowser, members: readonly string[]): ComponentChild {
  const { index, term, kind, timeMs, size } = entry
  const { commitIndex = 0, appliedIndex = 0 } = browser.marks ?? {}
  const state = index <= appliedIndex ? undefined : index <= commitIndex ? 'committed' : 'waiting'
  const opened = browser.opened.get(index)
  const isElection = kind === 'no-op'
  return h(
    'li',
    { key: String(index), class: isElection ? 'election' : undefined },
    h(
      'details',
      {
        onToggle: (event: Event) =>
          void browser.open(index, (event.currentTarget as HTMLDetailsElement).open),
      },
      h(
        'summary',
        {},
        h('span', { class: 'quiet-text' }, countText(index)),
        h(
          'time',
          { class: 'quiet-text' },
          timeMs === 0 ? '' : new Date(timeMs).toLocaleTimeString('en', { hour12: false }),
        ),
        h('span', { class: 'kind' }, isElection ? 'election' : kind),
        h('span', { class: 'preview' }, isElection ? electionText(term, browser) : subjectOf(entry)),
        state !== undefined && h('span', { class: 'tag' }, state),
        members.map((name) => h('span', { class: 'tag member-mark', key: name }, name)),
      ),
      h(
        'p',
        { class: 'quiet-text' },
        `Term ${term}, ${sizeText(size)}${timeMs === 0 ? '' : `, ${new Date(timeMs).toLocaleString()}`}`,
      ),
      opened?.changes.map(openedChange),
    ),
  )
}

function electionText(term: number, { leaders }: LogBrowser): string {
  const name = leaders.get(term)
  return name === undefined ? `Term ${term} begins` : `${name} leads in term ${term}`
}

function subjectOf({ kind, text, changes }: LogEntry): string {
  const shown = changes.slice(0, changesShown).map((change) => {
    const action = kind === 'transaction' && change.isDelete ? 'delete ' : ''
    return `${change.isOtherwise ? 'else ' : ''}${action}${rangeText(change)}`
  })
  const left = changes.length - shown.length
  return [...shown, left > 0 && `and ${left} more`, text].filter((part) => part).join(', ')
}

function rangeText({ key, rangeEnd }: LogChange): string {
  const name = nameOf(beginningOf(key, previewBytes))
  if (rangeEnd.length === 0) return name
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return `${name} and all after it`
  const end = nameOf(rangeEnd.subarray(0, previewBytes))
  return end === nameOf(prefixEnd(key).subarray(0, previewBytes)) ? `${name}*` : `${name} to ${end}`
}

function openedChange(change: LogChange): ComponentChild {
  const { value, isDelete, isOtherwise } = change
  return [
    h(
      'p',
      { class: 'name' },
      `${isOtherwise ? 'else ' : ''}${isDelete ? 'delete ' : 'put '}`,
      h('code', {}, rangeText(change)),
    ),
    value !== undefined &&
      value.length > 0 &&
      h('pre', { class: 'value' }, piecesView(valueText(beginningOf(value, valueBytesMax)))),
    value !== undefined &&
      value.length > valueBytesMax &&
      h('p', { class: 'quiet-text' }, 'This is only its beginning.'),
  ]
}
