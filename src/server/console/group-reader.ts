import { QuorateError } from '../../base/util/index.ts'
import {
  type ClusterTopic,
  committedOffsets,
  describeGroup,
  describeShareGroup,
  type KafkaClient,
  listGroups,
  type Position,
  type ShareGroup,
  type TopicPartition,
} from '../../kafka/client/index.ts'
import { attempt, type Offsets, partitionsOf, placeName, readOffsets } from './partial-reads.ts'
import { textPattern } from './text-pattern.ts'
import type { GroupDetails, GroupReport, GroupsReport, TopicLag } from './topic-data.ts'

/** One page of the names that contain `filter`. */
export interface ListRequest {
  readonly filter: string
  readonly skip: number
  readonly limit: number
}

/** How far a group has come in a partition. A share group finishes records out of order, so its coordinator tells the lag. */
export interface Progress extends Position {
  readonly shared?: { readonly lag: number | undefined }
}

type OffsetsOf = (place: TopicPartition) => Offsets | undefined

interface Described {
  readonly name: string
  readonly state: string
  readonly isShareGroup: boolean
  readonly members: readonly (ShareGroup['members'][number] & {
    readonly partitions?: readonly TopicPartition[]
  })[]
  readonly progress: readonly Progress[]
}

export function pageOf<Item extends { readonly name: string }>(
  items: readonly Item[],
  { filter, skip, limit }: ListRequest,
): { readonly page: readonly Item[]; readonly total: number } {
  const pattern = textPattern(filter)
  const matching = items.filter(({ name }) => pattern.test(name))
  return { page: matching.slice(skip, skip + limit), total: matching.length }
}

/** Errors: `no-leader` and `timeout` while a coordinator is missing, because the list would lack its groups. */
export async function readGroups(client: KafkaClient, request: ListRequest): Promise<GroupsReport> {
  const { page, total } = pageOf(await groupNames(client), request)
  const described = await Promise.all(page.map(({ name }) => attempt(client, describe(client, name))))
  const known = described.filter(
    (each): each is Described => each !== undefined && !(each instanceof QuorateError),
  )
  const topics = topicsOf(known, await client.topics())
  const offsetsOf = await readOffsets(client, topics.flatMap(partitionsOf))
  const groups = page.map(({ name, state }, i) => {
    const group = described[i]
    if (group === undefined || group instanceof QuorateError)
      return { name, state, lags: [], problem: group?.message ?? 'it was just deleted' }
    const { isShareGroup, members, progress } = group
    return {
      name,
      state: group.state,
      isShareGroup,
      members: members.length,
      lags: lagsOf(progress, topics, offsetsOf),
    }
  })
  return { groups, total }
}

export async function groupNames(client: KafkaClient): ReturnType<typeof listGroups> {
  const groups = await attempt(client, listGroups(client))
  if (groups instanceof QuorateError)
    throw new QuorateError(groups.code, `The groups cannot be listed now: ${groups.message}.`)
  return groups
}

export async function readGroup(client: KafkaClient, name: string): Promise<GroupReport> {
  const found = await describe(client, name)
  if (found === undefined) return {}
  const { state, isShareGroup, members, progress } = found
  const topics = topicsOf([found], await client.topics())
  const offsetsOf = await readOffsets(client, topics.flatMap(partitionsOf))
  const positions = new Map(progress.map((each) => [placeName(each), each]))
  const owners = new Map(
    members.flatMap(({ partitions = [] }, i) => partitions.map((each) => [placeName(each), i])),
  )
  const group: GroupDetails = {
    name,
    state,
    isShareGroup,
    lags: lagsOf(progress, topics, offsetsOf),
    members: members.map(({ partitions, ...member }) => ({
      ...member,
      ...(partitions && { partitions: partitions.length }),
    })),
    topics: topics.map((topic) => ({
      name: topic.name,
      partitions: partitionsOf(topic).map((place) => {
        const at = positions.get(placeName(place))
        const lag = at && lagOf(at, offsetsOf(at))
        const member = owners.get(placeName(place))
        return {
          ...offsetsOf(place),
          ...(at && { position: at.offset }),
          ...(lag !== undefined && { lag }),
          ...(member !== undefined && { member }),
        }
      }),
    })),
  }
  return { group }
}

/** Returns the offsets of a group of any kind, with fewer requests than describing it takes. */
export async function readProgress(client: KafkaClient, name: string): Promise<readonly Progress[]> {
  const committed = await committedOffsets(client, name)
  const shared = committed.length > 0 ? undefined : await describeShareGroup(client, name)
  return shared === undefined ? committed : sharedProgress(shared)
}

/** The lag in each of these topics that the group has read. One unknown partition makes the sum unknown. */
export function lagsOf(
  progress: readonly Progress[],
  topics: readonly ClusterTopic[],
  offsetsOf: OffsetsOf,
): readonly TopicLag[] {
  const names = new Set(progress.map(({ topic }) => topic))
  const positions = new Map(progress.map((at) => [placeName(at), at]))
  const lagIn = (topic: ClusterTopic): TopicLag => {
    let [records, isPartial] = [0, false]
    for (const place of partitionsOf(topic)) {
      const [at, offsets] = [positions.get(placeName(place)), offsetsOf(place)]
      if (at === undefined) isPartial ||= offsets === undefined || offsets.end > offsets.start
      else records += lagOf(at, offsets) ?? Number.NaN
    }
    return { topic: topic.name, ...(!Number.isNaN(records) && { records }), ...(isPartial && { isPartial }) }
  }
  return topics.filter(({ name }) => names.has(name)).map(lagIn)
}

/** Returns the lag in one partition. Records that retention has deleted do not count. */
function lagOf({ offset, shared }: Progress, offsets: Offsets | undefined): number | undefined {
  if (shared !== undefined) return shared.lag
  return offsets && Math.max(offsets.end - Math.max(offset, offsets.start), 0)
}

async function describe(client: KafkaClient, name: string): Promise<Described | undefined> {
  const group = await describeGroup(client, name)
  if (group !== undefined)
    return { ...group, isShareGroup: false, progress: await committedOffsets(client, name) }
  const shared = await describeShareGroup(client, name)
  return shared && { ...shared, isShareGroup: true, progress: sharedProgress(shared) }
}

function sharedProgress({ partitions }: ShareGroup): readonly Progress[] {
  return partitions.map(({ topic, partition, start, records }) => ({
    topic,
    partition,
    offset: start,
    shared: { lag: records },
  }))
}

/** Those of the user's topics that the groups read. */
function topicsOf(groups: readonly Described[], visible: readonly ClusterTopic[]): readonly ClusterTopic[] {
  const places = groups.flatMap(({ members, progress }) => [
    ...progress,
    ...members.flatMap(({ partitions = [] }) => partitions),
  ])
  const names = new Set(places.map(({ topic }) => topic))
  return visible.filter(({ name }) => names.has(name))
}
