import { QuorateError } from '../../base/util/index.ts'
import {
  type ClusterTopic,
  type KafkaClient,
  listGroups,
  topicConfiguration,
} from '../../kafka/client/index.ts'
import { type ListRequest, lagsOf, type Progress, pageOf, readProgress } from './group-reader.ts'
import { attempt, partitionsOf, readOffsets } from './partial-reads.ts'
import type { TopicDetails, TopicsReport } from './topic-data.ts'

/** The lag is read for only this many groups, so that no page keeps the server busy. */
const groupsMax = 200

export interface TopicsRequest extends ListRequest {
  readonly selected: string | undefined
}

interface Readers {
  readonly groups: readonly {
    readonly name: string
    readonly state: string
    readonly progress: readonly Progress[]
  }[]
  readonly hasMoreGroups: boolean
  readonly groupsProblem?: string
}

export async function userTopics(client: KafkaClient): Promise<readonly ClusterTopic[]> {
  return (await client.topics()).filter(({ isInternal }) => !isInternal)
}

/** Reads as a Kafka client of this server. So the access rules for topics apply, and offsets come from the leaders. */
export async function readTopics(client: KafkaClient, request: TopicsRequest): Promise<TopicsReport> {
  const all = await userTopics(client)
  const { page, total } = pageOf(all, request)
  const selected = all.find(({ name }) => name === request.selected)
  const shown = [...new Set([...(selected === undefined ? [] : [selected]), ...page])]
  const [offsetsOf, { groups, ...gaps }, settings] = await Promise.all([
    readOffsets(client, shown.flatMap(partitionsOf)),
    readReaders(client),
    selected === undefined ? [] : readSettings(client, selected.name),
  ])
  const details = ({ name, partitions }: ClusterTopic): TopicDetails => ({
    name,
    settings,
    partitions: partitions.map(({ leader, ...replicas }, partition) => ({
      ...offsetsOf({ topic: name, partition }),
      ...(leader !== undefined && { leader }),
      ...replicas,
    })),
  })
  return {
    topics: page.map((topic) => ({
      name: topic.name,
      partitions: partitionsOf(topic).map((place) => offsetsOf(place) ?? {}),
    })),
    total,
    ...(selected && { selected: details(selected) }),
    groups: groups.map(({ name, state, progress }) => ({
      name,
      state,
      lags: lagsOf(progress, shown, offsetsOf),
    })),
    ...gaps,
  }
}

async function readReaders(client: KafkaClient): Promise<Readers> {
  const listed = await attempt(client, listGroups(client))
  if (listed instanceof QuorateError)
    return { groups: [], hasMoreGroups: false, groupsProblem: listed.message }
  let groupsProblem: string | undefined
  const groups = await Promise.all(
    listed.slice(0, groupsMax).map(async ({ name, state }) => {
      const progress = await attempt(client, readProgress(client, name))
      if (!(progress instanceof QuorateError)) return { name, state, progress }
      groupsProblem = progress.message
      return { name, state, progress: [] }
    }),
  )
  return {
    groups,
    hasMoreGroups: listed.length > groupsMax,
    ...(groupsProblem !== undefined && { groupsProblem }),
  }
}

async function readSettings(client: KafkaClient, topic: string): Promise<TopicDetails['settings']> {
  const found = await attempt(client, topicConfiguration(client, topic))
  if (found instanceof QuorateError) return found.message
  return found.map(({ name, value = '', isOwn }) => ({ name, value, isOwn }))
}
