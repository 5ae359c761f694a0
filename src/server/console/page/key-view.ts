import { type ComponentChild, h } from 'preact'
import { deleteKeyAction, endLeaseAction, type Tools } from './actions.ts'
import { type Contender, contendersMax, type KeyVersion, type Lease } from './api.ts'
import { beginningOf, leaseName, nameOf, toAddress } from './bytes.ts'
import { differenceView } from './difference-view.ts'
import { editorView } from './editor-view.ts'
import { focusSoon } from './focus.ts'
import { countOf, countText, durationText, sizeText } from './format.ts'
import type { KeyHistory } from './key-history.ts'
import { piecesView } from './list-parts.ts'
import { ownerCount } from './lock-owners.ts'
import { shownValue } from './value-text.ts'

/** The visitor's choices for the shown key. */
export interface KeyChoice {
  /** The revision of the shown version; 0: the newest. */
  readonly revision: number
  readonly mode: 'value' | 'changes'
}

const valuePreviewBytes = 60

export function keyView(
  history: KeyHistory,
  choice: KeyChoice,
  choose: (choice: KeyChoice) => void,
  tools: Tools | undefined,
): ComponentChild {
  const { key, versions, exists, error } = history
  const draft = tools?.editor.draftOf(key)
  const at = Math.max(
    versions.findIndex(({ modRevision }) => modRevision === choice.revision),
    0,
  )
  const shown = versions[at]
  return h(
    'article',
    { class: 'key-pane', 'aria-label': 'Selected key' },
    h('a', { class: 'back', href: '#keys' }, '‹ All keys'),
    h('h2', { class: 'key-name' }, nameOf(key)),
    exists === false &&
      (shown !== undefined || draft === undefined) &&
      h(
        'p',
        { class: 'notice warning' },
        shown === undefined
          ? 'This key does not exist.'
          : 'This key was deleted. These are its last versions.',
      ),
    error !== undefined && h('p', { class: 'notice bad' }, error.message),
    tools !== undefined &&
      (draft === undefined
        ? actionsView(history, shown, tools, () => choose({ ...choice, revision: 0 }))
        : editorView(tools.editor, draft, tools.confirmations, exists ? versions[0] : undefined)),
    shown === undefined
      ? exists === undefined && error === undefined && h('p', { class: 'quiet-text' }, 'Reading …')
      : [
          facts(shown),
          exists === true && history.line !== undefined && lockView(history, history.line),
          leaseView(shown.lease, at === 0 && exists !== false ? history.lease : undefined, tools),
          // The editor shows the newest value already.
          (draft === undefined || at > 0) && choiceView(history, at, choice, choose),
          historyView(history, at, (revision) => choose({ ...choice, revision })),
        ],
  )
}

function choiceView(
  { versions, end }: KeyHistory,
  at: number,
  choice: KeyChoice,
  choose: (choice: KeyChoice) => void,
): ComponentChild {
  const shown = versions[at] as KeyVersion
  return [
    h(
      'div',
      { class: 'choice', role: 'group', 'aria-label': 'What to show' },
      (['value', 'changes'] as const).map((mode) =>
        h(
          'button',
          {
            type: 'button',
            'aria-pressed': String(choice.mode === mode),
            onClick: () => choose({ ...choice, mode }),
          },
          mode === 'value' ? 'Value' : 'Changes',
        ),
      ),
    ),
    choice.mode === 'value' ? valueView(shown.value) : changesView(shown, versions[at + 1], end),
  ]
}

function actionsView(
  { key, versions: [newest], exists }: KeyHistory,
  shown: KeyVersion | undefined,
  { editor, confirmations, refresh }: Tools,
  showNewest: () => void,
): ComponentChild {
  if (exists === undefined) return undefined
  const base = exists ? newest : undefined
  const bringBack = (): void => {
    editor.open(key, base)
    const draft = editor.draftOf(key)
    if (draft !== undefined && shown !== undefined)
      editor.replace(draft, shown.value, `revision ${countText(shown.modRevision)}`)
    showNewest()
  }
  const button = (text: string, onClick: () => void): ComponentChild =>
    h('button', { key: text, type: 'button', onClick }, text)
  return h(
    'div',
    { class: 'actions' },
    shown !== base && shown !== undefined
      ? button('Bring this version back', bringBack)
      : button(base === undefined ? 'Create this key' : 'Edit', () => {
          editor.open(key, base)
          focusSoon('.editor textarea')
        }),
    base !== undefined && confirmations.view(deleteKeyAction(key, base, refresh)),
  )
}

function facts(shown: KeyVersion): ComponentChild {
  const fact = (name: string, value: string): ComponentChild =>
    h('div', {}, h('dt', {}, name), h('dd', {}, value))
  return h(
    'dl',
    { class: 'facts four' },
    fact('Changed at', `revision ${countText(shown.modRevision)}`),
    fact('Created at', `revision ${countText(shown.createRevision)}`),
    fact('Version', countText(shown.version)),
    fact('Size', sizeText(shown.value.length)),
  )
}

function leaseView(id: string, lease: Lease | undefined, tools: Tools | undefined): ComponentChild {
  if (id === '0') return h('p', { class: 'quiet-text' }, 'No lease: the key stays until somebody deletes it.')
  const name = h('code', {}, leaseName(id))
  if (lease === undefined) return h('p', {}, 'Lease ', name)
  if (lease.secondsLeft < 0) return h('p', {}, 'Lease ', name, ' has ended.')
  const { secondsLeft, secondsGranted } = lease
  return [
    h(
      'p',
      {},
      'Lease ',
      name,
      ` deletes this key in ${durationText(secondsLeft)}, unless it is renewed for another ${durationText(secondsGranted)}.`,
    ),
    tools !== undefined &&
      h('div', { class: 'actions' }, tools.confirmations.view(endLeaseAction(id, tools.refresh))),
  ]
}

/** The owner of the lock, and the waiters. */
function lockView({ key }: KeyHistory, line: readonly Contender[]): ComponentChild {
  const at = line.findIndex((contender) => nameOf(contender.key) === nameOf(key))
  const owners = ownerCount(
    key.subarray(0, key.lastIndexOf(0x2f)),
    line.map(({ value }) => value),
  )
  const title =
    at >= 0 && at < owners
      ? 'This client has the lock, or leads'
      : at < 0
        ? `More than ${contendersMax} clients are before this one`
        : owners === 0
          ? 'This client waits for others'
          : `This client waits: ${countOf(at, 'client')} before it`
  return h(
    'section',
    {},
    h('h3', {}, title),
    h(
      'ol',
      { class: 'lines' },
      line.map((contender, i) =>
        h(
          'li',
          { key: contender.lease },
          h('a', { class: 'name', href: `#key/${toAddress(contender.key)}` }, leaseName(contender.lease)),
          h('span', { class: 'quiet-text' }, nameOf(beginningOf(contender.value, valuePreviewBytes))),
          h('strong', {}, i < owners ? 'owner' : 'waits'),
        ),
      ),
    ),
  )
}

function valueView(value: Uint8Array): ComponentChild {
  if (value.length === 0) return h('p', { class: 'quiet-text' }, 'The value is empty.')
  const { text, bytes } = shownValue(value)
  return [
    h('pre', { class: 'value', tabindex: 0, 'aria-label': 'Value' }, piecesView(text)),
    bytes < value.length &&
      h('p', { class: 'quiet-text' }, `These are the first ${sizeText(bytes)} of ${sizeText(value.length)}.`),
  ]
}

function changesView(
  shown: KeyVersion,
  before: KeyVersion | undefined,
  end: KeyHistory['end'],
): ComponentChild {
  if (before === undefined) {
    const text =
      shown.version === 1
        ? 'The key was created with this version.'
        : end === 'compacted'
          ? 'The version before was removed by a compaction.'
          : 'Reading the version before …'
    return h('p', { class: 'quiet-text' }, text)
  }
  return differenceView(before.value, shown.value, 'Changes since the version before')
}

function historyView(history: KeyHistory, shownAt: number, show: (revision: number) => void): ComponentChild {
  const { versions, end, isReading } = history
  return h(
    'section',
    { class: 'history', 'aria-label': 'History' },
    h('h3', {}, 'History'),
    h(
      'ol',
      {},
      versions.map(({ modRevision, version, value }, i) =>
        h(
          'li',
          { key: String(modRevision) },
          h(
            'button',
            {
              type: 'button',
              'aria-current': i === shownAt ? 'true' : undefined,
              onClick: () => show(i === 0 ? 0 : modRevision),
            },
            h('span', {}, `Revision ${countText(modRevision)}`),
            h('span', { class: 'quiet-text' }, `version ${countText(version)}, ${sizeText(value.length)}`),
          ),
        ),
      ),
    ),
    end === undefined
      ? h(
          'button',
          { type: 'button', class: 'quiet', disabled: isReading, onClick: () => void history.readOlder() },
          'Show older versions',
        )
      : h(
          'p',
          { class: 'quiet-text' },
          end === 'created' ? 'The key was created here.' : 'Older versions were removed by a compaction.',
        ),
  )
}
