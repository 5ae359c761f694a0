import { type ComponentChild, h } from 'preact'
import type { SchemaVersion } from '../../../schemas/values/index.ts'
import type { SubjectDetails } from '../schema-data.ts'
import { addressText } from './address.ts'
import { differenceView } from './difference-view.ts'
import { factsView, piecesView, selectView, tableView } from './list-parts.ts'
import { type Choose, namedScreen } from './named-screen.ts'
import type { Screen, Shell } from './screen.ts'
import { readSubject, readSubjects } from './topic-api.ts'
import { shownValue } from './value-text.ts'

/** The bytes of each schema. They are kept, because the views of values cache their work by the identity of the array. */
const encoded = new WeakMap<SchemaVersion, Uint8Array>()

/** The subjects of the schema registry, or the versions of one of them. */
export function schemasScreen(shell: Shell): Screen {
  return namedScreen(shell, {
    word: 'schema',
    noun: 'subject',
    title: 'Schemas',
    heading: 'Subjects of the schema registry',
    pollMs: 10_000,
    options: ['version', 'other'],
    readList: readSubjects,
    readItem: async (subject, options, signal) =>
      (await readSubject({ subject, ...options }, signal)).subject,
    listView: ({ names }, link) =>
      tableView(
        'Subjects',
        ['Subject'],
        names.map((name) => [link(name)]),
      ),
    itemView: subjectView,
  })
}

function subjectView(
  { versions, compatibility, shown, other }: SubjectDetails,
  choose: Choose,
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
    h('pre', { class: 'value', tabindex: 0, role: 'region', 'aria-label': 'Schema' }, piecesView(text)),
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
        other !== undefined &&
          JSON.stringify(other.references) !== JSON.stringify(shown.references) &&
          h('p', { class: 'quiet-text' }, `Version ${other.version} has other references.`),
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
