import type { OneJobReport, QueueReport, QueuesReport } from '../queue-data.ts'
import type { SubjectReport } from '../schema-data.ts'
import type { GroupReport, GroupsReport, NamesReport, ScanReport, TopicsReport } from '../topic-data.ts'
import { addressText } from './address.ts'
import { get } from './api.ts'
import type { Finder } from './screen.ts'

/** The requests that read topics, groups, job queues and schemas. */

export type Query = Readonly<Record<string, string>>

const namesPerStep = 20

export function readTopics(query: Query, signal: AbortSignal): Promise<TopicsReport> {
  return ask('topics', query, signal)
}

export function readGroups(query: Query, signal: AbortSignal): Promise<GroupsReport> {
  return ask('groups', query, signal)
}

export function readGroup(group: string, signal: AbortSignal): Promise<GroupReport> {
  return ask('group', { group }, signal)
}

export function readQueues(query: Query, signal: AbortSignal): Promise<QueuesReport> {
  return ask('queues', query, signal)
}

export function readQueue(query: Query, signal: AbortSignal): Promise<QueueReport> {
  return ask('queue', query, signal)
}

export function readJob(query: Query, signal: AbortSignal): Promise<OneJobReport> {
  return ask('queue/job', query, signal)
}

export function readSubjects(query: Query, signal: AbortSignal): Promise<NamesReport> {
  return ask('schemas/names', query, signal)
}

export function readSubject(query: Query, signal: AbortSignal): Promise<SubjectReport> {
  return ask('schema', query, signal)
}

export function scanRecords(query: Query, signal: AbortSignal): Promise<ScanReport> {
  return ask('scan', query, signal)
}

export function nameFinder(title: string, word: 'topic' | 'group' | 'queue' | 'schema'): Finder {
  return {
    title,
    async find(filter, from, signal) {
      const query = { filter, skip: from ?? '0', limit: String(namesPerStep) }
      const { names, total } = await ask<NamesReport>(`${word}s/names`, query, signal)
      const next = Number(query.skip) + names.length
      return {
        items: names.map((name) => ({ name, href: addressText(word, name) })),
        ...(next < total && { next: String(next) }),
      }
    },
  }
}

async function ask<Report>(path: string, query: Query, signal: AbortSignal): Promise<Report> {
  return (await get(`/page/${path}?${new URLSearchParams(query)}`, signal)) as Report
}
