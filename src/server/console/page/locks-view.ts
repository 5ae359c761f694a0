import { type ComponentChild, h } from 'preact'
import type { ReportedContender, ReportedLock } from '../page-data.ts'
import { releaseAction, type Tools } from './actions.ts'
import { fromBase64, leaseName, nameOf, toAddress } from './bytes.ts'
import { countOf, countText, durationText } from './format.ts'
import type { LockList } from './lock-list.ts'
import { ownerCount } from './lock-owners.ts'

export function locksView(list: LockList, tools: Tools | undefined): ComponentChild {
  const { report, error, searched } = list
  return [
    h('h1', {}, 'Locks and elections'),
    h(
      'form',
      { class: 'search', role: 'search', onSubmit: (event: Event) => event.preventDefault() },
      h('input', {
        type: 'search',
        'aria-label': 'Show locks that begin with',
        placeholder: 'Locks that begin with …',
        value: searched,
        autocomplete: 'off',
        autocapitalize: 'off',
        spellcheck: false,
        onInput: (event: Event) => list.search((event.target as HTMLInputElement).value),
      }),
    ),
    error !== undefined && h('p', { class: 'notice bad' }, error.message),
    report === undefined
      ? error === undefined && h('p', { class: 'quiet-text' }, 'Reading …')
      : report.locks.length === 0
        ? h('p', { class: 'quiet-text' }, emptyText(searched))
        : h(
            'ul',
            { class: 'members' },
            report.locks.map((lock) => lockView(lock, list, tools)),
          ),
    report?.isComplete === false &&
      h(
        'p',
        { class: 'notice warning' },
        'There are too many locks or leases to list them all. Type how the name begins, or look under "Keys".',
      ),
  ]
}

function emptyText(searched: string): string {
  return searched === ''
    ? 'Nobody has a lock, and nobody leads. Try: quorate lock nightly-report'
    : 'No lock begins with this.'
}

function lockView(lock: ReportedLock, list: LockList, tools: Tools | undefined): ComponentChild {
  const { count, contenders } = lock
  const name = fromBase64(lock.name)
  const owners = ownerCount(
    name,
    contenders.map(({ value }) => fromBase64(value)),
  )
  const [first] = contenders
  const action = tools && releaseAction(lock, tools.refresh)
  const release = action && tools?.confirmations.view(action)
  const fact = (title: string, value: ComponentChild): ComponentChild =>
    h('div', {}, h('dt', {}, title), h('dd', {}, value))
  return h(
    'li',
    { key: lock.name, class: 'member lock' },
    h('h2', { class: 'key-name' }, nameOf(name)),
    h(
      'div',
      {},
      first !== undefined &&
        h(
          'dl',
          { class: 'facts' },
          fact(owners === 0 ? 'First' : 'Owner', contenderLink(first)),
          fact('Since', list.since(lock)),
          fact('Time left', timeText(first)),
          fact('Fencing token', String(first.createRevision)),
          fact('Waiting', count === owners ? 'nobody' : countText(count - owners)),
        ),
      release !== undefined && h('div', { class: 'actions' }, release),
      count > 1 &&
        h(
          'details',
          {},
          h('summary', {}, `All ${countOf(count, 'contender')}`),
          h(
            'ol',
            { class: 'lines' },
            contenders.map((contender, i) =>
              h(
                'li',
                { key: contender.key },
                h('span', { class: 'name' }, contenderLink(contender)),
                h('span', { class: 'quiet-text' }, timeText(contender)),
                h('strong', {}, i < owners ? 'owner' : 'waits'),
              ),
            ),
          ),
          count > contenders.length &&
            h('p', { class: 'quiet-text' }, `${countText(count - contenders.length)} more wait.`),
        ),
    ),
  )
}

/** A link to the contender's key. It shows the value if there is one, which tells people more than the lease. */
function contenderLink({ key, value, lease }: ReportedContender): ComponentChild {
  const text = nameOf(fromBase64(value))
  const name =
    text !== '' && text !== 'shared' ? text : lease === '0' ? 'a key without a lease' : leaseName(lease)
  return h('a', { href: `#key/${toAddress(fromBase64(key))}` }, name)
}

function timeText({ lease, secondsLeft }: ReportedContender): string {
  if (lease === '0') return 'no limit'
  return secondsLeft === undefined ? 'unknown' : durationText(secondsLeft)
}
