import { type ComponentChild, h } from 'preact'
import type { GroupDetails, GroupPartition, GroupSummary, GroupsReport } from '../topic-data.ts'
import { deleteGroupAction, type Tools } from './actions.ts'
import { addressText } from './address.ts'
import { currentUser } from './api.ts'
import { countText } from './format.ts'
import { lagText, moveTools, stateText, whyUnchangeable } from './group-tools.ts'
import { factsView, tableView } from './list-parts.ts'
import { namedScreen } from './named-screen.ts'
import type { Screen, Shell } from './screen.ts'
import { sumOf } from './sums.ts'
import { readGroup, readGroups } from './topic-api.ts'

const topicsNamedMax = 3
/** The most rows shown: for the members, and for the partitions of all topics together. */
const rowsMax = 1_000
const none = '–'

/** The consumer groups and share groups of the cluster, or one of them. */
export function groupsScreen(shell: Shell): Screen {
  return namedScreen(shell, {
    word: 'group',
    noun: 'group',
    title: 'Groups',
    heading: 'Consumer groups and share groups',
    pollMs: 3_000,
    options: [],
    readList: readGroups,
    readItem: async (name, _, signal) => (await readGroup(name, signal)).group,
    listView,
    itemView: (group) => groupView(group, shell.tools()),
  })
}

function listView({ groups }: GroupsReport, link: (name: string) => ComponentChild): ComponentChild {
  const row = ({ name, state, isShareGroup, members, lags, problem }: GroupSummary): ComponentChild[] => {
    const topics = lags.slice(0, topicsNamedMax).map(({ topic }) => topic)
    const others = lags.length > topics.length ? ` and ${lags.length - topics.length} more` : ''
    return [
      link(name),
      problem === undefined ? totalLagText(lags) : h('span', { class: 'obstacle' }, `not known: ${problem}`),
      stateText(state),
      countText(members),
      isShareGroup === undefined ? none : kindText(isShareGroup),
      `${topics.join(', ') || none}${others}`,
    ]
  }
  return tableView('Groups', ['Group', 'Lag', 'State', 'Members', 'Kind', 'Topics'], groups.map(row))
}

function groupView(group: GroupDetails, tools: Tools | undefined): ComponentChild {
  const { state, isShareGroup, members, topics, lags } = group
  const obstacle = whyUnchangeable(group)
  let room = rowsMax
  const sections = topics.flatMap((topic) => {
    const rows = topic.partitions.slice(0, room).map((each, i) => partitionRow(group, topic.name, i, each))
    room -= rows.length
    if (rows.length === 0) return []
    const lag = lags.find((each) => each.topic === topic.name)
    const titles = ['Partition', 'Lag', isShareGroup ? 'First unfinished' : 'Committed', 'End offset']
    return h(
      'section',
      { key: topic.name, class: 'group-topic' },
      h(
        'div',
        { class: 'steps' },
        h('h2', { class: 'key-name' }, h('a', { href: addressText('topic', topic.name) }, topic.name)),
        h('span', { class: 'quiet-text' }, lag === undefined ? 'no offset yet' : lagText(lag)),
      ),
      tableView(`Partitions of ${topic.name}`, isShareGroup ? titles : [...titles, 'Member'], rows),
      tools !== undefined &&
        obstacle === undefined &&
        h('div', { class: 'group-tools actions' }, moveTools(group, topic, tools)),
    )
  })
  const isCut =
    topics.reduce((sum, { partitions }) => sum + partitions.length, 0) > rowsMax || members.length > rowsMax
  return [
    factsView({
      Lag: totalLagText(lags),
      State: stateText(state),
      Members: countText(members.length),
      Kind: kindText(isShareGroup),
    }),
    isCut &&
      h('p', { class: 'notice' }, `Only the first ${countText(rowsMax)} partitions and members are shown.`),
    topics.length === 0 &&
      h(
        'p',
        { class: 'quiet-text' },
        `It has read no topic${currentUser() === undefined ? '' : ' that you may see'}.`,
      ),
    sections,
    members.length > 0 && h('section', {}, h('h2', {}, 'Members'), membersView(group)),
    tools !== undefined &&
      (obstacle === undefined
        ? h('div', { class: 'actions' }, tools.confirmations.view(deleteGroupAction(group, tools.refresh)))
        : h('p', { class: 'quiet-text' }, obstacle)),
  ]
}

function partitionRow(
  { members, isShareGroup }: GroupDetails,
  topic: string,
  partition: number,
  { position, end, lag, member }: GroupPartition,
): ComponentChild[] {
  const href = addressText('topic', topic, { partition, start: 'offset', at: position })
  const owner = member === undefined ? undefined : members[member]
  return [
    partition,
    position !== undefined && lag === undefined ? 'not known' : countText(lag),
    position === undefined
      ? none
      : h('a', { href, title: 'Show the records from here on' }, countText(position)),
    countText(end),
    ...(isShareGroup
      ? []
      : [
          owner === undefined
            ? none
            : h('span', { title: owner.id }, `${owner.clientId} at ${hostOf(owner.host)}`),
        ]),
  ]
}

function membersView({ members, isShareGroup }: GroupDetails): ComponentChild {
  const rows = members
    .slice(0, rowsMax)
    .map(({ id, clientId, host, partitions }) => [
      clientId,
      hostOf(host),
      ...(isShareGroup ? [] : [countText(partitions)]),
      h('code', {}, id),
    ])
  return tableView('Members', ['Client', 'Host', ...(isShareGroup ? [] : ['Partitions']), 'Member id'], rows)
}

function totalLagText(lags: GroupSummary['lags']): string {
  const sum = sumOf(lags, ({ records }) => records)
  const least = lags.some(({ isPartial }) => isPartial) ? 'at least ' : ''
  return lags.length === 0 ? none : sum === undefined ? 'not known' : `${least}${countText(sum)}`
}

function kindText(isShareGroup: boolean): string {
  return isShareGroup ? 'share group' : 'consumer group'
}

/** Kafka writes a slash before an address. */
function hostOf(host: string): string {
  return host.replace(/^\//, '')
}
