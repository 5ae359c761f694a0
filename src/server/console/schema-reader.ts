import type { RegistryRequests } from '../../schemas/client/index.ts'
import type { SchemaVersion } from '../../schemas/values/index.ts'
import type { SubjectReport } from './schema-data.ts'

export interface SubjectRequest {
  readonly subject: string
  /** Default: the latest. */
  readonly version: number | undefined
  /** Default: the version before. */
  readonly other: number | undefined
}

export async function readSubject(
  registry: RegistryRequests,
  request: SubjectRequest,
): Promise<SubjectReport> {
  const { subject } = request
  const versions = subject === '' ? undefined : await registry.versions(subject)
  if (versions === undefined) return {}
  const versionOf = async (version: number | undefined): Promise<SchemaVersion | undefined> =>
    version !== undefined && versions.includes(version) ? await registry.version(subject, version) : undefined
  const { version = versions.at(-1) ?? 0, other = versions.findLast((each) => each < version) } = request
  const compatibility = (await registry.compatibility(subject)) ?? 'not known'
  return {
    subject: { versions, compatibility, shown: await versionOf(version), other: await versionOf(other) },
  }
}
