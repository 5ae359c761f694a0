import { QuorateError } from '../../base/util/index.ts'
import type { RegistryCall } from '../../schemas/client/index.ts'
import type { SchemaVersion, SubjectReport } from './schema-data.ts'

export interface SubjectQuestion {
  readonly subject: string
  /** Default: the latest. */
  readonly version: number | undefined
  /** Default: the version before. */
  readonly other: number | undefined
}

interface Registered extends Partial<Pick<SchemaVersion, 'references'>> {
  readonly id: number
  readonly schema: string
  readonly schemaType?: string
}

/** Those that the user may see, in the order of their names. */
export async function subjectNames(registry: RegistryCall): Promise<{ readonly name: string }[]> {
  const names = (await read<string[]>(registry, '/subjects')) ?? []
  return names.sort().map((name) => ({ name }))
}

export async function readSubject(registry: RegistryCall, question: SubjectQuestion): Promise<SubjectReport> {
  const name = encodeURIComponent(question.subject)
  const versions = name === '' ? undefined : await read<number[]>(registry, `/subjects/${name}/versions`)
  if (versions === undefined) return {}
  const versionOf = async (version: number | undefined): Promise<SchemaVersion | undefined> => {
    if (version === undefined || !versions.includes(version)) return undefined
    const found = await read<Registered>(registry, `/subjects/${name}/versions/${version}`)
    if (found === undefined) return undefined
    const { id, schema: text, schemaType: type = 'AVRO', references = [] } = found
    return { version, id, type, text, references }
  }
  const { version = versions.at(-1) ?? 0, other = versions.findLast((each) => each < version) } = question
  const settings = await read<{ compatibilityLevel: string }>(
    registry,
    `/config/${name}?defaultToGlobal=true`,
  )
  const compatibility = settings?.compatibilityLevel ?? 'not known'
  return {
    subject: { versions, compatibility, shown: await versionOf(version), other: await versionOf(other) },
  }
}

/** Undefined: the registry does not have it. */
async function read<Body>(registry: RegistryCall, path: string): Promise<Body | undefined> {
  const { status, body } = await registry({ method: 'GET', path })
  if (status === 200) return JSON.parse(body)
  if (status === 404) return undefined
  if (status === 401 || status === 403) throw new QuorateError('permission-denied', 'permission denied')
  throw new QuorateError('no-leader', `The schema registry has failed: ${JSON.parse(body).message}`)
}
