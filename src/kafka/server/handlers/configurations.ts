import type { Configuration, TopicConfiguration } from '../../broker/index.ts'
import type {
  AlterConfigsRequest,
  AlterConfigsResponse,
  DescribeConfigsRequest,
  DescribeConfigsRequestResource,
  DescribeConfigsResponse,
  DescribeConfigsResponseConfig,
  DescribeConfigsResponseResource,
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsRequestConfig,
  IncrementalAlterConfigsResponse,
  ListConfigResourcesRequest,
  ListConfigResourcesResponse,
} from '../../codec/index.ts'
import { delegate, forbidden, shownConfiguration, withoutOwners } from '../access/index.ts'
import { type Failure, failureOf, mapInTurns, none, refusal } from '../requests/index.ts'
import {
  type BrokerSetting,
  brokerConfiguration,
  canonicalValue,
  type GroupSetting,
  groupConfigurationProblem,
  groupSettings,
  hasBrokerDefault,
  type SettingKind,
  settingFor,
  settingProblem,
  settingSources,
  type TopicSetting,
  throttleSettings,
  topicNameProblem,
  topicSettings,
  valueLengthMax,
  valueProblem,
  wordsOf,
} from '../settings/index.ts'
import type { Call, Handler } from './call.ts'
import { changeEach } from './changes.ts'
import { unknownTopic } from './partitions.ts'

/** Kinds of things that have a configuration. */
const resourceTypes = { topic: 2, broker: 4, group: 32 } as const
/** `ConfigType` of Kafka. A setting that allows certain words is a string there. */
const settingTypes = { boolean: 1, string: 2, word: 2, int: 3, long: 5, double: 6, list: 7 } as const
const passwordType = 9
const alterTimeoutMs = 30_000
/** Resources that a request may describe beyond those that exist. Each has dozens of settings in the response. */
const extraResourcesMax = 1_000

/** Why the client may not do this with the configuration of a resource. The configurations of brokers belong to the cluster. */
export function configurationRefusal(
  call: Call,
  operation: 'describe-configs' | 'alter-configs',
  { resourceType, resourceName }: Resource,
): Failure | undefined {
  if (resourceType === resourceTypes.topic) return forbidden(call, operation, 'topic', resourceName)
  if (resourceType === resourceTypes.group) return forbidden(call, operation, 'group', resourceName)
  return forbidden(call, operation, 'cluster')
}

export const describeConfigs: Handler<DescribeConfigsRequest, DescribeConfigsResponse> = {
  async handle(call, request) {
    const { broker, time } = call
    let left = broker.topics().length + broker.configuredGroups().size + extraResourcesMax
    const tooMany = refusal('invalidRequest', 'the request has too many resources')
    const results = await mapInTurns(time, request.resources, async (resource) => {
      if (left <= 0) return described(resource, tooMany, [])
      const keys = new Set<string>()
      await mapInTurns(time, resource.configurationKeys ?? [], (key) => keys.add(key))
      const result = describe(call, request, resource, (name) => keys.size === 0 || keys.has(name))
      if (result.errorCode === none.errorCode) left--
      return result
    })
    return { throttleTimeMs: 0, results }
  },
  fail: (request, failure) => ({
    throttleTimeMs: 0,
    results: request.resources.map((resource) => described(resource, failure, [])),
  }),
}

function describe(
  call: Call,
  request: DescribeConfigsRequest,
  resource: DescribeConfigsRequestResource,
  isWanted: (name: string) => boolean,
): DescribeConfigsResponseResource {
  const { broker, access } = call
  const { resourceType, resourceName } = resource
  if (resourceType === resourceTypes.topic) {
    const topic = broker.topic(resourceName)
    if (topic === undefined) return described(resource, noTopic(resourceName), [])
    const settings = [...topicSettings].filter(([name]) => isWanted(name))
    const configs = settings.map(([name, setting]) =>
      describeSetting(request, topic.configuration, name, settingFor(topic, name, setting)),
    )
    return described(resource, none, configs)
  }
  if (resourceType === resourceTypes.broker) {
    const unknown = unknownBroker(call, resourceName)
    if (unknown !== undefined) return described(resource, unknown, [])
    const settings = [...topicSettings.values()].filter(
      ({ brokerName }) => isWanted(brokerName) && brokerName !== '',
    )
    const own = brokerConfiguration(call.settings, broker.defaultReplicationFactor).filter(({ name }) =>
      isWanted(name),
    )
    return described(resource, none, [
      ...own.map((setting) => describeBrokerSetting(request, setting)),
      ...settings.map((setting) => describeDefault(request, setting)),
      ...describeThrottles(call, request, resourceName).filter(({ name }) => isWanted(name)),
    ])
  }
  if (resourceType === resourceTypes.group) {
    if (resourceName === '') return described(resource, noGroupName, [])
    const configuration = shownConfiguration(access, broker.groupConfiguration(resourceName))
    const settings = [...groupSettings].filter(([name]) => isWanted(name))
    const configs = settings.map(([name, setting]) =>
      describeGroupSetting(request, configuration, name, setting),
    )
    return described(resource, none, configs)
  }
  return described(
    resource,
    refusal('invalidRequest', `resources of type ${resourceType} have no configuration`),
    [],
  )
}

function described(
  { resourceType, resourceName }: DescribeConfigsRequestResource,
  { errorCode, text }: Failure,
  configs: readonly DescribeConfigsResponseConfig[],
): DescribeConfigsResponseResource {
  return { errorCode, errorMessage: text, resourceType, resourceName, configs }
}

function describeSetting(
  request: DescribeConfigsRequest,
  configuration: TopicConfiguration,
  name: string,
  setting: TopicSetting,
): DescribeConfigsResponseConfig {
  const own = configuration[name]
  const all = [
    ...(own === undefined ? [] : [{ name, value: own, source: settingSources.topic }]),
    ...(hasBrokerDefault(setting)
      ? [{ name: setting.brokerName, value: setting.defaultValue, source: settingSources.default }]
      : []),
  ]
  return {
    name,
    value: own ?? setting.defaultValue,
    readOnly: false,
    configSource: own === undefined ? settingSources.default : settingSources.topic,
    isSensitive: false,
    synonyms: request.includeSynonyms ? all : [],
    configType: settingTypes[setting.kind.type],
    documentation: request.includeDocumentation ? documentationOf(setting) : undefined,
  }
}

function describeDefault(
  request: DescribeConfigsRequest,
  setting: TopicSetting,
): DescribeConfigsResponseConfig {
  const described = describeSetting(request, {}, setting.brokerName, setting)
  return { ...described, readOnly: true }
}

function describeBrokerSetting(
  request: DescribeConfigsRequest,
  { name, type, value, isDefault }: BrokerSetting,
): DescribeConfigsResponseConfig {
  const source = isDefault ? settingSources.default : settingSources.broker
  return {
    name,
    value,
    readOnly: true,
    configSource: source,
    isSensitive: false,
    synonyms: request.includeSynonyms ? [{ name, value, source }] : [],
    configType: settingTypes[type],
    documentation: request.includeDocumentation ? 'As in Kafka.' : undefined,
  }
}

/** Returns the throttles of a broker. As in Kafka, it lists only those that are set: for this broker, or else for all. */
function describeThrottles(
  { broker }: Call,
  request: DescribeConfigsRequest,
  id: string,
): DescribeConfigsResponseConfig[] {
  const own = id === '' ? {} : broker.brokerConfiguration(id)
  const configuration = { ...broker.brokerConfiguration(''), ...own }
  return [...throttleSettings].flatMap(([name, setting]) => {
    const source = own[name] === undefined ? settingSources.allBrokers : settingSources.changedBroker
    return configuration[name] === undefined
      ? []
      : describeGroupSetting(request, configuration, name, setting, source)
  })
}

function describeGroupSetting(
  request: DescribeConfigsRequest,
  configuration: Configuration,
  name: string,
  { kind, defaultValue, isSensitive, documentation }: GroupSetting,
  ownSource: number = settingSources.group,
): DescribeConfigsResponseConfig {
  const isOwn = configuration[name] !== undefined
  const value = isSensitive ? undefined : (configuration[name] ?? defaultValue)
  const source = isOwn ? ownSource : settingSources.default
  return {
    name,
    value,
    readOnly: false,
    configSource: source,
    isSensitive,
    synonyms: request.includeSynonyms && isOwn ? [{ name, value, source }] : [],
    configType: isSensitive ? passwordType : settingTypes[kind.type],
    documentation: request.includeDocumentation ? documentation : undefined,
  }
}

function documentationOf({ hasEffect }: TopicSetting): string {
  return hasEffect ? 'As in Kafka.' : 'Stored, but without effect in Quorate.'
}

const noGroupName = refusal('invalidRequest', 'the name of the group is empty')

/** Returns the error if there is no broker with this id. The empty name stands for all brokers. */
function unknownBroker({ broker }: Call, name: string): Failure | undefined {
  const isKnown = name === '' || broker.brokers().some(({ id }) => `${id}` === name)
  return isKnown ? undefined : refusal('invalidRequest', `there is no broker ${name}`)
}

function noTopic(name: string): Failure {
  const problem = topicNameProblem(name)
  return problem === undefined ? unknownTopic(name) : refusal('invalidTopic', problem)
}

/** Lists the resources that have a configuration. Version 0 asks for client metrics, of which there are none here. */
export const listConfigResources: Handler<ListConfigResourcesRequest, ListConfigResourcesResponse> = {
  async handle({ broker, version }, { resourceTypes: wanted }) {
    const names = {
      [resourceTypes.topic]: broker.topics().map(({ name }) => name),
      [resourceTypes.broker]: broker.brokers().map(({ id }) => String(id)),
      [resourceTypes.group]: [...broker.configuredGroups().keys()],
    }
    const configResources = Object.entries(names).flatMap(([type, ofType]) => {
      const resourceType = Number(type)
      const isWanted = version > 0 && (wanted.length === 0 || wanted.includes(resourceType))
      return isWanted ? ofType.map((resourceName) => ({ resourceType, resourceName })) : []
    })
    return { throttleTimeMs: 0, errorCode: none.errorCode, configResources }
  },
  fail: (_, { errorCode }) => ({ throttleTimeMs: 0, errorCode, configResources: [] }),
}

// ---- changes ------------------------------------------------------------------------------------------------

/** The new configuration, or why it is refused. */
type Change = (configuration: Configuration, rules: Rules) => Configuration | Failure

/** The settings that a kind of resource allows. */
interface Rules {
  readonly settings: ReadonlyMap<
    string,
    { readonly kind: SettingKind; readonly defaultValue: string | undefined }
  >
  problemOf(configuration: Configuration): string | undefined
}

const topicRules: Rules = {
  settings: topicSettings,
  problemOf(configuration) {
    for (const [name, value] of Object.entries(configuration)) {
      const problem = settingProblem(name, value)
      if (problem !== undefined) return problem
    }
    return undefined
  },
}
const groupRules: Rules = { settings: groupSettings, problemOf: groupConfigurationProblem }
const brokerRules: Rules = {
  settings: throttleSettings,
  problemOf: (configuration) =>
    [...throttleSettings]
      .map(([name, { kind }]) => valueProblem(name, kind, configuration[name] ?? '0'))
      .find((problem) => problem !== undefined),
}

/** Replaces the whole configuration. */
export const alterConfigs: Handler<AlterConfigsRequest, AlterConfigsResponse> = {
  async handle(call, request) {
    const responses = await changeEach(call, request.resources, {
      change: async (resource) => {
        const changes = resource.configs
          .filter(({ value }) => value !== undefined)
          .map(({ name, value }) => ({ name, value, configOperation: operations.set }))
        return altered(
          resource,
          await alter(call, request, resource, (_, rules) => applyAll({}, changes, rules)),
        )
      },
      timedOut: altered,
    })
    return { throttleTimeMs: 0, responses }
  },
  fail: failedAlteration,
}

export const incrementalAlterConfigs: Handler<
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse
> = {
  async handle(call, request) {
    const responses = await changeEach(call, request.resources, {
      change: async (resource) => {
        const change: Change = (configuration, rules) => applyAll(configuration, resource.configs, rules)
        return altered(resource, await alter(call, request, resource, change))
      },
      timedOut: altered,
    })
    return { throttleTimeMs: 0, responses }
  },
  fail: failedAlteration,
}

interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

function failedAlteration(
  request: { readonly resources: readonly Resource[] },
  failure: Failure,
): AlterConfigsResponse {
  return { throttleTimeMs: 0, responses: request.resources.map((resource) => altered(resource, failure)) }
}

function altered({ resourceType, resourceName }: Resource, { errorCode, text }: Failure) {
  return { errorCode, errorMessage: text, resourceType, resourceName }
}

async function alter(
  call: Call,
  { validateOnly }: { readonly validateOnly: boolean },
  {
    resourceType,
    resourceName,
    configs,
  }: Resource & { readonly configs: readonly { readonly name: string }[] },
  change: Change,
): Promise<Failure> {
  const { broker } = call
  if (resourceType === resourceTypes.topic) {
    const topic = broker.topic(resourceName)
    if (topic === undefined) return noTopic(resourceName)
    return await store(topic.configuration, validateOnly, topicRules, change, (replace) =>
      broker.configureTopic(resourceName, replace, alterTimeoutMs, call.guard),
    )
  }
  if (resourceType === resourceTypes.group) {
    if (resourceName === '') return noGroupName
    const written = configs.map(({ name }) => name)
    const permitted: Change = (before, rules) => {
      const after = change(withoutOwners(before), rules)
      return isFailure(after) ? after : delegate(call, { group: resourceName, before, after, written })
    }
    return await store(
      broker.groupConfiguration(resourceName),
      validateOnly,
      groupRules,
      permitted,
      (replace) => broker.configureGroup(resourceName, replace, alterTimeoutMs, call.guard),
    )
  }
  if (resourceType === resourceTypes.broker && configs.every(({ name }) => throttleSettings.has(name))) {
    const configure = (replace: (configuration: Configuration) => Configuration) =>
      broker.configureBroker(resourceName, replace, alterTimeoutMs, call.guard)
    const configuration = broker.brokerConfiguration(resourceName)
    return (
      unknownBroker(call, resourceName) ??
      (await store(configuration, validateOnly, brokerRules, change, configure))
    )
  }
  return refusal('invalidRequest', 'clients can configure only topics, groups, and the throttles of brokers')
}

async function store(
  configuration: Configuration,
  validateOnly: boolean,
  rules: Rules,
  change: Change,
  configure: (replace: (configuration: Configuration) => Configuration) => Promise<unknown>,
): Promise<Failure> {
  const first = change(configuration, rules)
  if (isFailure(first)) return first
  if (validateOnly) return none
  let failure = none
  try {
    // The configuration may have changed meanwhile, so the change is made again on the one that is replaced.
    await configure((newest) => {
      const changed = change(newest, rules)
      failure = isFailure(changed) ? changed : none
      return isFailure(changed) ? newest : changed
    })
    return failure
  } catch (error) {
    return failureOf(error, true)
  }
}

function isFailure(value: Configuration | Failure): value is Failure {
  return typeof value.errorCode === 'number'
}

function checked(configuration: Configuration, rules: Rules): Configuration | Failure {
  const problem = rules.problemOf(configuration)
  return problem === undefined ? configuration : refusal('invalidConfig', problem)
}

const operations = { set: 0, delete: 1, append: 2, subtract: 3 } as const

function applyAll(
  configuration: Configuration,
  changes: readonly IncrementalAlterConfigsRequestConfig[],
  rules: Rules,
): Configuration | Failure {
  const changed = new Map(Object.entries(configuration))
  for (const { name, configOperation, value } of changes) {
    const setting = rules.settings.get(name)
    // Refuses the unknown name.
    if (setting === undefined) return checked({ [name]: value ?? '' }, rules)
    if (configOperation === operations.delete) {
      changed.delete(name)
      continue
    }
    if (value === undefined) return refusal('invalidConfig', `${name} has no value`)
    if (configOperation === operations.set) {
      changed.set(name, canonicalValue(setting.kind, value))
      continue
    }
    if (configOperation !== operations.append && configOperation !== operations.subtract)
      return refusal('invalidRequest', `${configOperation} is no operation on a configuration`)
    if (setting.kind.type !== 'list') return refusal('invalidConfig', `${name} is no list`)
    const list = changed.get(name) ?? setting.defaultValue ?? ''
    if (list.length + value.length > valueLengthMax) return refusal('invalidConfig', `${name} is too long`)
    const before = wordsOf(list)
    const words = wordsOf(value)
    const after =
      configOperation === operations.append
        ? [...new Set([...before, ...words])]
        : before.filter((word) => !words.includes(word))
    changed.set(name, after.join(','))
  }
  return checked(Object.fromEntries(changed), rules)
}
