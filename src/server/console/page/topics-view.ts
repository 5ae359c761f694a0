import { type ComponentChild, h } from 'preact'
import type { ReportedGroup, ReportedRecord, ReportedTopic } from '../page-data.ts'
import type { Tools } from './actions.ts'
import { currentUser } from './api.ts'
import { beginningOf, fromBase64, nameOf } from './bytes.ts'
import { countOf, countText, sizeText } from './format.ts'
import { groupTools } from './group-tools.ts'
import { recordCountOf, type TopicBrowser } from './topic-browser.ts'
import { valueText } from './value-text.ts'

/** Bytes of a value in the list of records. Opening one shows it whole. */
const previewMax = 200

export function topicsView(browser: TopicBrowser, tools: Tools | undefined): ComponentChild {
  const { report, error, topic: selected } = browser
  if (report === undefined) {
    return h('p', { class: error === undefined ? 'quiet-text' : 'notice bad' }, error?.message ?? 'Reading …')
  }
  const topic = report.topics.find(({ name }) => name === selected)
  return h(
    'div',
    { class: selected === undefined ? 'panes' : 'panes with-key' },
    h(
      'section',
      { class: 'tree-pane', 'aria-label': 'Topics' },
      h('h1', { class: 'pane-title' }, 'Topics'),
      report.topics.length === 0
        ? h(
            'p',
            { class: 'quiet-text' },
            currentUser() === undefined
              ? 'There are no topics yet. Try: quorate topic create orders'
              : 'There are no topics that you may see.',
          )
        : h(
            'ul',
            { class: 'tree' },
            report.topics.map((each) => topicRow(each, report.groups, each === topic)),
          ),
    ),
    selected === undefined
      ? h('p', { class: 'key-pane quiet-text nothing' }, 'Choose a topic to see its groups and its records.')
      : h(
          'article',
          { class: 'key-pane', 'aria-label': 'Selected topic' },
          h('a', { class: 'back', href: '#topics' }, '‹ All topics'),
          h('h2', { class: 'key-name' }, selected),
          error !== undefined && topic !== undefined && h('p', { class: 'notice bad' }, error.message),
          topic === undefined
            ? h('p', { class: 'notice warning' }, 'There is no such topic, or this user may not see it.')
            : [
                topicFacts(topic, browser.rates.get(topic.name)),
                groupsView(topic, report.groups, tools),
                recordsView(browser, topic),
              ],
        ),
  )
}

function topicRow(
  topic: ReportedTopic,
  groups: readonly ReportedGroup[],
  isSelected: boolean,
): ComponentChild {
  const { name } = topic
  const worst = Math.max(
    0,
    ...groups.flatMap(({ lags }) => lags.filter((lag) => lag.topic === name)).map((lag) => lag.records),
  )
  return h(
    'li',
    { key: name },
    h(
      'a',
      {
        class: `row${isSelected ? ' selected' : ''}`,
        href: `#topic/${encodeURIComponent(name)}`,
        'aria-current': isSelected ? 'true' : undefined,
      },
      h('span', { class: 'name' }, name),
      worst > 0 && h('span', { class: 'tag' }, `lag ${countText(worst)}`),
      h(
        'span',
        { class: 'count', 'aria-label': countOf(recordCountOf(topic), 'record') },
        countText(recordCountOf(topic)),
      ),
    ),
  )
}

function topicFacts(topic: ReportedTopic, rate: number | undefined): ComponentChild {
  const fact = (name: string, value: string): ComponentChild =>
    h('div', {}, h('dt', {}, name), h('dd', {}, value))
  return h(
    'dl',
    { class: 'facts' },
    fact('Records', countText(recordCountOf(topic))),
    fact('New per second', countText(rate)),
    fact('Partitions', countText(topic.partitions.length)),
  )
}

function groupsView(
  topic: ReportedTopic,
  groups: readonly ReportedGroup[],
  tools: Tools | undefined,
): ComponentChild {
  const readers = groups.flatMap((group) =>
    group.lags.filter((lag) => lag.topic === topic.name).map(({ records }) => ({ group, records })),
  )
  return h(
    'section',
    {},
    h('h3', {}, 'Consumer groups'),
    readers.length === 0
      ? h('p', { class: 'quiet-text' }, 'No group has read from this topic.')
      : h(
          'ul',
          { class: 'lines' },
          readers.map(({ group, records }) =>
            h(
              'li',
              { key: group.name },
              h('span', { class: 'name' }, group.name),
              h('span', { class: 'quiet-text' }, stateText(group.state)),
              h('strong', {}, records === 0 ? 'up to date' : `${countOf(records, 'record')} behind`),
              tools !== undefined && groupTools(group, topic, tools),
            ),
          ),
        ),
  )
}

function stateText(state: string): string {
  return state === 'Empty' ? 'no members' : state.toLowerCase()
}

function recordsView(browser: TopicBrowser, { partitions }: ReportedTopic): ComponentChild {
  const { records: report, partition, from } = browser
  const { records = [], start = 0, end = 0 } = report ?? {}
  const button = (text: string, isDisabled: boolean, onClick: () => void): ComponentChild =>
    h('button', { type: 'button', class: 'quiet', disabled: isDisabled, onClick }, text)
  const first = records[0]?.offset ?? end
  return h(
    'section',
    {},
    h('h3', {}, 'Records'),
    h(
      'div',
      { class: 'steps' },
      h(
        'label',
        {},
        'Partition ',
        h(
          'select',
          {
            onChange: (event: Event) =>
              browser.showPartition(Number((event.target as HTMLSelectElement).value)),
          },
          partitions.map((_, i) => h('option', { value: i, selected: i === partition }, String(i))),
        ),
      ),
      button('Older', first <= start, () => browser.older()),
      button('Newer', from === undefined, () => browser.newer()),
      button('Newest', from === undefined, () => browser.show(undefined)),
    ),
    records.length === 0
      ? h(
          'p',
          { class: 'quiet-text' },
          report === undefined ? 'Reading …' : 'This partition has no records here.',
        )
      : h('ol', { class: 'records' }, records.toReversed().map(recordView)),
  )
}

function recordView({ offset, timestamp, key, value, valueBytes, headers }: ReportedRecord): ComponentChild {
  const sent = value === undefined ? undefined : fromBase64(value)
  // The server does not look where it cuts.
  const bytes = sent && (sent.length < valueBytes ? beginningOf(sent, sent.length - 1) : sent)
  const preview = bytes === undefined ? 'deletes its key' : nameOf(beginningOf(bytes, previewMax))
  return h(
    'li',
    { key: String(offset) },
    h(
      'details',
      {},
      h(
        'summary',
        {},
        h('span', { class: 'quiet-text' }, countText(offset)),
        h('time', { class: 'quiet-text' }, new Date(timestamp).toLocaleTimeString()),
        h(
          'span',
          { class: 'preview' },
          key !== undefined && h('strong', {}, `${nameOf(fromBase64(key))} `),
          preview,
        ),
      ),
      h('p', { class: 'quiet-text' }, `${new Date(timestamp).toLocaleString()}, ${sizeText(valueBytes)}`),
      headers.map((header) => h('p', {}, `${header.name}: ${nameOf(fromBase64(header.value))}`)),
      bytes !== undefined && h('pre', { class: 'value' }, valueText(bytes)),
      bytes !== undefined &&
        bytes.length < valueBytes &&
        h('p', { class: 'quiet-text' }, 'This is only its beginning.'),
    ),
  )
}
