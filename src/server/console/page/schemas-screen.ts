import { type ComponentChild, h } from 'preact'
import type { SchemaVersion, SubjectDetails, SubjectReport } from '../schema-data.ts'
import type { NamesReport } from '../topic-data.ts'
import { addressText } from './address.ts'
import { currentUser } from './api.ts'
import { differenceView } from './difference-view.ts'
import {
  arrowKeys,
  factsView,
  ListChoice,
  selectView,
  staleView,
  tableView,
  waitingView,
} from './list-parts.ts'
import { Reading } from './reading.ts'
import type { Screen, Shell } from './screen.ts'
import { nameFinder, readSubject, readSubjects } from './topic-api.ts'
import { shownValue } from './value-text.ts'

/** The versions in the address of a subject. */
type Choice = Readonly<Record<'version' | 'other', string | undefined>>

/** The views of values keep their work for the same array. */
const encoded = new WeakMap<SchemaVersion, Uint8Array>()

/** The subjects of the schema registry, or the versions of one of them. */
export function schemasScreen({ render, replaceAddress }: Shell): Screen {
  const subjects = new Reading<NamesReport>(render)
  let selected:
    | { readonly name: string; choice: Choice; readonly reading: Reading<SubjectReport> }
    | undefined
  const list = new ListChoice(() => {
    replaceAddress(addressText('schemas', undefined, list.options))
    void poll()
  })

  async function poll(): Promise<void> {
    if (selected === undefined) return await subjects.read((signal) => readSubjects(list.query, signal))
    const { name: subject, choice, reading } = selected
    const given = Object.entries(choice).filter(([, number]) => number !== undefined)
    await reading.read((signal) => readSubject({ subject, ...Object.fromEntries(given) }, signal))
  }

  function choose(choice: Choice): void {
    if (selected === undefined) return
    selected.choice = choice
    replaceAddress(addressText('schema', selected.name, { ...list.options, ...choice }))
    void poll()
  }

  function view(): ComponentChild {
    if (selected === undefined) return listView(subjects, list)
    const { report, error } = selected.reading
    return [
      h(
        'div',
        {},
        h('a', { class: 'up', href: addressText('schemas', undefined, list.options) }, '‹ All subjects'),
        h('h1', { class: 'key-name' }, selected.name),
      ),
      report === undefined ? waitingView(error) : staleView(error),
      report !== undefined &&
        (report.subject === undefined
          ? h('p', { class: 'notice warning' }, 'There is no such subject.')
          : subjectView(report.subject, choose)),
    ]
  }

  return {
    words: ['schemas', 'schema'],
    title: 'Schemas',
    pollMs: 10_000,
    open: (address) => {
      const name = address.word === 'schema' ? address.name : undefined
      const [version, other] = ['version', 'other'].map((option) => address.options.get(option) ?? undefined)
      selected =
        name === undefined ? undefined : { name, choice: { version, other }, reading: new Reading(render) }
      list.open(address)
      void poll()
    },
    close: () => list.close(),
    poll,
    error: () => (selected?.reading ?? subjects).error,
    view,
    finder: nameFinder('Schemas', 'schema'),
  }
}

function listView({ report, error }: Reading<NamesReport>, list: ListChoice): ComponentChild {
  const row = (name: string): ComponentChild[] => [
    h('a', { class: 'subject-link', href: addressText('schema', name, list.options) }, name),
  ]
  const whose = currentUser() === undefined ? '' : ' that you may see'
  const emptyText =
    list.filter === '' ? `There are no subjects${whose}.` : `No subject${whose} has this in its name.`
  return h(
    'section',
    { 'aria-label': 'Subjects', onKeyDown: arrowKeys('main :is(input, .subject-link)') },
    h('h1', {}, 'Subjects of the schema registry'),
    list.filterView('Filter subjects'),
    report === undefined ? waitingView(error) : staleView(error),
    report !== undefined &&
      (report.total === 0
        ? error === undefined && h('p', { class: 'quiet-text' }, emptyText)
        : tableView('Subjects', ['Subject'], report.names.map(row))),
    report !== undefined && list.pagerView(report.total),
  )
}

function subjectView(
  { versions, compatibility, shown, other }: SubjectDetails,
  choose: (choice: Choice) => void,
): ComponentChild {
  const numbered = versions.toReversed().map((number) => [String(number), `Version ${number}`] as const)
  const version = String(shown?.version ?? '')
  const menu = selectView('Version', numbered, version, (chosen) =>
    choose({ version: chosen, other: undefined }),
  )
  if (shown === undefined)
    return [menu, h('p', { class: 'notice warning' }, 'The subject has no such version.')]
  const { text, bytes } = shownValue(bytesOf(shown))
  const others = numbered.filter(([number]) => number !== version)
  return [
    factsView({ Version: menu, Id: shown.id, Type: shown.type, Compatibility: compatibility }),
    h('pre', { class: 'value', tabindex: 0, role: 'region', 'aria-label': 'Schema' }, text),
    bytes < bytesOf(shown).length && h('p', { class: 'quiet-text' }, 'Only the beginning is shown.'),
    shown.references.length > 0 && h('section', {}, h('h2', {}, 'References'), referencesView(shown)),
    others.length > 0 &&
      h(
        'section',
        {},
        h(
          'div',
          { class: 'steps' },
          h('h2', {}, 'Changes from'),
          selectView('Compared version', others, String(other?.version ?? ''), (chosen) =>
            choose({ version, other: chosen }),
          ),
        ),
        other !== undefined && differenceView(bytesOf(other), bytesOf(shown), 'Changes'),
      ),
  ]
}

function referencesView({ references }: SchemaVersion): ComponentChild {
  const rows = references.map(({ name, subject, version }) => [
    name,
    h('a', { href: addressText('schema', subject, { version }) }, subject),
    version,
  ])
  return tableView('References', ['Name', 'Subject', 'Version'], rows)
}

function bytesOf(version: SchemaVersion): Uint8Array {
  const bytes = encoded.get(version) ?? new TextEncoder().encode(version.text)
  encoded.set(version, bytes)
  return bytes
}
