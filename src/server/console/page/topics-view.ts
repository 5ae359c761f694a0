import { type ComponentChild, h } from 'preact'
import type { ReportedTopic, TopicDetails, TopicsReport } from '../topic-data.ts'
import type { Tools } from './actions.ts'
import { addressText } from './address.ts'
import { currentUser } from './api.ts'
import { countOf, countText } from './format.ts'
import { groupTools, lagText, stateText } from './group-tools.ts'
import { arrowKeys, factsView, staleView, tableView, waitingView } from './list-parts.ts'
import { recordsView } from './records-view.ts'
import type { Screen, Shell } from './screen.ts'
import { recordCountOf } from './sums.ts'
import { nameFinder } from './topic-api.ts'
import { TopicBrowser } from './topic-browser.ts'

const partitionRowsMax = 1_000

export function topicsScreen(shell: Shell): Screen {
  const browser = new TopicBrowser(shell)
  return {
    words: ['topics', 'topic'],
    title: 'Topics',
    pollMs: 5_000,
    open: (address) => browser.open(address),
    close: () => browser.close(),
    poll: () => browser.poll(),
    error: () => browser.reading.error,
    view: () => topicsView(browser, shell),
    finder: nameFinder('Topics', 'topic'),
  }
}

function topicsView(browser: TopicBrowser, { tools, render }: Shell): ComponentChild {
  const { reading, records } = browser
  const { report, error } = reading
  if (report === undefined) return waitingView(error)
  const detailsView = (): ComponentChild => {
    if (records === undefined || report.topic !== records.topic) return waitingView(undefined)
    const topic = report.selected
    if (topic === undefined)
      return h('p', { class: 'notice warning' }, 'There is no such topic, or this user may not see it.')
    return [
      factsView({
        Records: countText(recordCountOf(topic.partitions)),
        'Per second': countText(browser.rate),
        Partitions: countText(topic.partitions.length),
      }),
      h('div', { key: topic.name }, partitionsView(topic, browser), settingsView(topic)),
      readersView(topic, report, tools()),
      recordsView(records, browser.form, topic.partitions.length, render),
    ]
  }
  return [
    staleView(error),
    h(
      'div',
      { class: records === undefined ? 'panes' : 'panes with-key' },
      listView(browser, report),
      records === undefined
        ? h(
            'p',
            { class: 'key-pane quiet-text nothing' },
            'Choose a topic to see its groups and its records.',
          )
        : h(
            'article',
            { class: 'key-pane', 'aria-label': 'Selected topic' },
            h('a', { class: 'back', href: browser.addressOf(undefined) }, '‹ All topics'),
            h('h2', { class: 'key-name' }, records.topic),
            detailsView(),
          ),
    ),
  ]
}

function listView(browser: TopicBrowser, { topics, total, groups }: TopicsReport): ComponentChild {
  const { list } = browser
  const worst = new Map<string, number>()
  for (const { topic, records = 0 } of groups.flatMap(({ lags }) => lags))
    worst.set(topic, Math.max(worst.get(topic) ?? 0, records))
  const row = ({ name, partitions }: ReportedTopic): ComponentChild => {
    const isSelected = name === browser.records?.topic
    const [lag = 0, count] = [worst.get(name), recordCountOf(partitions)]
    return h(
      'li',
      { key: name },
      h(
        'a',
        {
          class: `row${isSelected ? ' selected' : ''}`,
          href: browser.addressOf(name),
          'aria-current': isSelected ? 'true' : undefined,
        },
        h('span', { class: 'name' }, name),
        lag > 0 && h('span', { class: 'tag' }, `lag ${countText(lag)}`),
        h(
          'span',
          { class: 'count', title: count === undefined ? 'Not known now' : countOf(count, 'record') },
          countText(count),
        ),
      ),
    )
  }
  const isUser = currentUser() !== undefined
  const emptyText =
    list.filter !== ''
      ? `No topic ${isUser ? 'that you may see ' : ''}has this in its name.`
      : isUser
        ? 'There are no topics that you may see.'
        : 'There are no topics yet. Try: quorate topic create orders'
  return h(
    'section',
    { class: 'tree-pane', 'aria-label': 'Topics', onKeyDown: arrowKeys('.tree-pane :is(input, a.row)') },
    h('h1', { class: 'pane-title' }, 'Topics'),
    list.filterView('Filter topics'),
    total === 0 ? h('p', { class: 'quiet-text' }, emptyText) : h('ul', { class: 'tree' }, topics.map(row)),
    list.pagerView(total),
  )
}

function partitionsView({ partitions }: TopicDetails, { records, list }: TopicBrowser): ComponentChild {
  const leaderless = partitions.filter(({ leader }) => leader === undefined).length
  const short = partitions.filter(({ replicas, inSync }) => inSync.length < replicas.length).length
  const rows = partitions
    .slice(0, partitionRowsMax)
    .map(({ start, end, leader, replicas, inSync }, partition) => [
      h('a', { href: addressText('topic', records?.topic, { ...list.options, partition }) }, partition),
      ...[countText(start), countText(end), leader ?? 'none', `${inSync.length} of ${replicas.length}`],
    ])
  return h(
    'details',
    { class: 'more' },
    h(
      'summary',
      {},
      'Partitions ',
      leaderless > 0 && h('span', { class: 'tag bad' }, `${countText(leaderless)} without a leader`),
      short > 0 && h('span', { class: 'tag warning' }, `${countText(short)} under-replicated`),
    ),
    tableView('Partitions', ['Partition', 'First offset', 'End offset', 'Leading broker', 'In sync'], rows),
    partitions.length > rows.length &&
      h('p', { class: 'quiet-text' }, `These are the first ${countText(rows.length)}.`),
  )
}

function settingsView({ settings }: TopicDetails): ComponentChild {
  const rowsOf = (all: Exclude<TopicDetails['settings'], string>): ComponentChild[][] =>
    all
      .toSorted(
        (left, right) => Number(right.isOwn) - Number(left.isOwn) || left.name.localeCompare(right.name),
      )
      .map(({ name, value, isOwn }) => [
        name,
        [value, ' ', isOwn && h('span', { class: 'tag' }, 'set for this topic')],
      ])
  return h(
    'details',
    { class: 'more' },
    h('summary', {}, 'Settings'),
    typeof settings === 'string'
      ? h('p', { class: 'quiet-text' }, `They cannot be read: ${settings}.`)
      : tableView('Settings', ['Name', 'Value'], rowsOf(settings)),
  )
}

function readersView(
  topic: TopicDetails,
  { groups, hasMoreGroups, groupsProblem }: TopicsReport,
  tools: Tools | undefined,
): ComponentChild {
  const readers = groups.flatMap((group) =>
    group.lags.filter((lag) => lag.topic === topic.name).map((lag) => ({ group, lag })),
  )
  const gap =
    groupsProblem !== undefined
      ? `Groups may be missing here: ${groupsProblem}.`
      : hasMoreGroups
        ? `Only the first ${countText(groups.length)} groups were looked at. The screen Groups has all.`
        : undefined
  const none = `No group ${currentUser() === undefined ? '' : 'that you may see '}has read from this topic.`
  return h(
    'section',
    {},
    h('h3', {}, 'Groups'),
    h(
      'ul',
      { class: 'lines' },
      readers.map(({ group, lag }) =>
        h(
          'li',
          { key: group.name },
          h('span', { class: 'name' }, h('a', { href: addressText('group', group.name) }, group.name)),
          h('span', { class: 'quiet-text' }, stateText(group.state)),
          h('strong', {}, lagText(lag)),
          tools !== undefined && groupTools(group, topic, tools),
        ),
      ),
    ),
    (gap !== undefined || readers.length === 0) && h('p', { class: 'quiet-text' }, gap ?? none),
  )
}
