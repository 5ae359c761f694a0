import { deleteGroup, deleteTopic, describeGroup, type KafkaClient } from '../../kafka/client/index.ts'
import type { Plan } from '../plan/index.ts'
import { internalTopics, queryTopics } from './layout.ts'

/**
 * Deletes the group and the internal topics of a program, those of its earlier versions too. The group comes first, because the
 * coordinator refuses that while there are workers. Shuffle topics come before changelogs: if this is interrupted, those that are
 * left stop a worker.
 */
export async function removeProgram(client: KafkaClient, plan: Plan): Promise<void> {
  if ((await describeGroup(client, plan.name)) !== undefined) await deleteGroup(client, plan.name)
  // The topics of batch jobs have one more part in their names.
  const earlier = new RegExp(`^${plan.name}\\.(from-.+|[^.]+)\\.(shuffle|changelog)$`)
  const own = new Set([...internalTopics(plan), ...Object.values(queryTopics(plan))])
  const names = (await client.topics())
    .map(({ name }) => name)
    .filter((name) => own.has(name) || earlier.test(name))
  const rank = (name: string): number => Number(name.endsWith('.changelog'))
  for (const name of names.sort((left, right) => rank(left) - rank(right))) await deleteTopic(client, name)
}
