import { calls } from './calls.ts'
import type { KafkaClient } from './client.ts'
import { check } from './refusals.ts'
import type { ConfigurationValue } from './topics.ts'

/** Kafka's number for groups among the things that have a configuration. */
const groupResource = 32
const defaultSource = 5
const operation = { set: 0, delete: 1 } as const

/** The configurations of these groups, in their order. A group that does not exist has the defaults. */
export async function groupSettings(
  client: KafkaClient,
  groups: readonly string[],
): Promise<readonly (readonly ConfigurationValue[])[]> {
  const resources = groups.map((group) => ({
    resourceType: groupResource,
    resourceName: group,
    configurationKeys: undefined,
  }))
  const request = { resources, includeSynonyms: false, includeDocumentation: false }
  return await client.retry(async () => {
    const { results } = await client.callAny(calls.describeConfigs, request)
    return results.map(({ errorCode, errorMessage, resourceName, configs }) => {
      check(errorCode, `configuration of group ${resourceName}`, errorMessage)
      return configs.map(({ name, value, configSource }) => ({
        name,
        value,
        isOwn: configSource !== defaultSource,
      }))
    })
  })
}

/** Changes settings of a group. The value undefined restores the default. */
export async function configureGroup(
  client: KafkaClient,
  group: string,
  changes: ReadonlyMap<string, string | undefined>,
): Promise<void> {
  const configs = [...changes].map(([name, value]) => ({
    name,
    configOperation: value === undefined ? operation.delete : operation.set,
    value,
  }))
  const resources = [{ resourceType: groupResource, resourceName: group, configs }]
  await client.retry(async () => {
    const { responses } = await client.callAny(calls.alterConfigs, { resources, validateOnly: false })
    for (const { errorCode, errorMessage } of responses)
      check(errorCode, `configuration of group ${group}`, errorMessage)
  })
}
