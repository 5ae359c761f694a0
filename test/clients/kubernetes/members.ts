// What Kubernetes makes of the files in packaging/kubernetes: checked by its API server, and given to the members as flags.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { parseAllDocuments } from 'yaml'
import { configFromFlags, parseFlags, type ServerConfig } from '../../../src/server/main/index.ts'
import type { KubernetesApi, KubernetesObject } from './api.ts'

export interface Pod extends KubernetesObject {
  readonly spec: { readonly containers: readonly { readonly env: readonly Variable[] }[] }
}
export interface Variable {
  readonly name: string
  readonly value?: string
  readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } }
}
interface StatefulSet extends KubernetesObject {
  readonly kind: string
  readonly spec: { readonly template: Pod }
}

const collections: Readonly<Record<string, string>> = {
  Service: '/api/v1/namespaces/NAMESPACE/services',
  PodDisruptionBudget: '/apis/policy/v1/namespaces/NAMESPACE/poddisruptionbudgets',
  StatefulSet: '/apis/apps/v1/namespaces/NAMESPACE/statefulsets',
}

/** Creates the objects of a file in a namespace. Fields that Kubernetes does not know are errors. */
export async function applyFile(api: KubernetesApi, namespace: string, file: string): Promise<void> {
  for (const object of objectsOf(file)) {
    const collection = collections[object.kind]?.replace('NAMESPACE', namespace)
    assert.ok(collection, `unknown kind ${object.kind}`)
    await api.call('POST', `${collection}?fieldValidation=Strict`, object)
  }
}

/** The template of the members' pods with the changes of a file, which it does not store. */
export async function templateWith(api: KubernetesApi, namespace: string, file: string): Promise<Pod> {
  const [patch] = objectsOf(file)
  assert.ok(patch)
  const path = `/apis/apps/v1/namespaces/${namespace}/statefulsets/${patch.metadata.name}`
  const { spec } = await api.call<StatefulSet>('PATCH', `${path}?fieldValidation=Strict&dryRun=All`, patch)
  // kubectl puts the variables of the file in front.
  const first = variablesOf(patch.spec.template).map(({ name }) => name)
  const isLater = ({ name }: Variable): number => (first.includes(name) ? first.indexOf(name) : first.length)
  const env = variablesOf(spec.template).toSorted((a, b) => isLater(a) - isLater(b))
  return { ...spec.template, spec: { containers: [{ env }] } }
}

/** The configuration that a member has in this pod. Throws if the server would refuse it. */
export function configIn(pod: Pod, fields: Readonly<Record<string, string>>): ServerConfig {
  return configFromFlags(parseFlags([], variablesIn(variablesOf(pod), fields)))
}

/** The environment of a container. `fields` are those of its pod. */
export function variablesIn(
  env: readonly Variable[],
  fields: Readonly<Record<string, string>>,
): Record<string, string> {
  const variables: Record<string, string> = {}
  for (const { name, value = '', valueFrom } of env) {
    // As in Kubernetes, a variable is known only after its own line.
    const expanded = value.replaceAll(/\$\((\w+)\)/g, (text, other: string) => variables[other] ?? text)
    variables[name] = valueFrom === undefined ? expanded : (fields[valueFrom.fieldRef.fieldPath] ?? '')
  }
  return variables
}

function variablesOf(pod: Pod): readonly Variable[] {
  return pod.spec.containers[0]?.env ?? []
}

function objectsOf(file: string): StatefulSet[] {
  const text = readFileSync(new URL(`../../../packaging/kubernetes/${file}`, import.meta.url), 'utf8')
  return parseAllDocuments(text).map((document) => document.toJS() as StatefulSet)
}
