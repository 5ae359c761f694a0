// Reads and deletes of subjects and their versions.
import { may, requirePermission } from './permissions.ts'
import { errorCodes, Refusal } from './refusal.ts'
import { type Call, isSet, latest, numberMax, pageOf } from './request.ts'
import { describeVersion, visibleSubjects } from './schemas.ts'
import { requireWritable } from './settings.ts'
import type { Store, Version } from './store.ts'

/** The most versions of a subject, which are all in one entry of the catalog. */
const versionsMax = 10_000

export function liveVersions(store: Store, subject: string): Version[] {
  return store.versions(subject).filter(({ isDeleted }) => !isDeleted)
}

/** Returns the version with this number. For `latest`, it returns the last one that is not deleted. */
export function findVersion(versions: readonly Version[], wanted: number): Version | undefined {
  return versions.findLast(({ version, isDeleted }) => (wanted === latest ? !isDeleted : version === wanted))
}

/** Returns the versions of a subject, and refuses the request if there is none. */
export function versionsOf(store: Store, subject: string, withDeleted: boolean): readonly Version[] {
  const versions = withDeleted ? store.versions(subject) : liveVersions(store, subject)
  if (versions.length > 0) return versions
  throw new Refusal(errorCodes.subjectNotFound, `Subject '${subject}' not found.`)
}

export function requireVersion(versions: readonly Version[], wanted: number): Version {
  const found = findVersion(versions, wanted)
  if (found !== undefined) return found
  throw new Refusal(errorCodes.versionNotFound, `Version ${wanted} not found.`)
}

export function addVersion(
  store: Store,
  subject: string,
  added: Version,
  isReplaced: (version: Version) => boolean,
): void {
  const refuse = (text: string): Refusal => new Refusal(errorCodes.notPermitted, text)
  const kept = store.versions(subject).filter((each) => !isReplaced(each))
  if (kept.some(({ version }) => version === added.version))
    throw refuse(`Subject '${subject}' has a version ${added.version}: delete it permanently first`)
  if (kept.length >= versionsMax)
    throw refuse(`Subject '${subject}' has ${versionsMax} versions: delete some permanently`)
  if (Math.max(added.id, added.version) > numberMax) throw refuse(`Ids and versions end at ${numberMax}`)
  store.setVersions(
    subject,
    [...kept, added].sort((left, right) => left.version - right.version),
  )
}

export function listSubjects(call: Call): object {
  const isListed = deletionFilter(call)
  const listed = visibleSubjects(call).filter((subject) => {
    const versions = call.store.versions(subject)
    return versions.length > 0 && isListed(versions.every(({ isDeleted }) => isDeleted))
  })
  return pageOf(call, listed)
}

export function listVersions(call: Call, subject: string): object {
  requirePermission(call.caller, 'describe', subject)
  const isListed = deletionFilter(call)
  versionsOf(call.store, subject, isListed(true))
  const versions = call.store.versions(subject)
  const numbers = isSet(call, 'deletedAsNegative')
    ? versions.map(({ version, isDeleted }) => (isDeleted ? -version : version))
    : versions.filter(({ isDeleted }) => isListed(isDeleted === true)).map(({ version }) => version)
  return pageOf(call, numbers)
}

export function getVersion(call: Call, subject: string, wanted: number): { readonly schema: string } {
  if (!isReadable(call, subject, wanted)) requirePermission(call.caller, 'describe', subject)
  const versions = versionsOf(call.store, subject, isSet(call, 'deleted'))
  return describeVersion(call, subject, requireVersion(versions, wanted))
}

/** Whether the caller may read a version. Whoever may read a schema may read what it imports, at any depth. */
function isReadable({ store, caller }: Call, subject: string, version: number): boolean {
  if (may(caller, 'describe', subject)) return true
  const ids = new Set(store.referrers(subject, version))
  const isOpen = (name: string, use: Version): boolean => {
    if (may(caller, 'describe', name)) return true
    for (const id of store.referrers(name, use.version)) ids.add(id)
    return false
  }
  for (const id of ids) if (isUsed(store, id, isOpen)) return true
  return false
}

export function listReferrers(call: Call, subject: string, wanted: number): object {
  const { store, caller } = call
  requirePermission(caller, 'describe', subject)
  const { version } = requireVersion(versionsOf(store, subject, true), wanted)
  const withDeleted = isSet(call, 'deleted')
  const ids = store.referrers(subject, version)
  return pageOf(
    call,
    withDeleted ? ids : ids.filter((id) => isUsed(store, id, (_, { isDeleted }) => !isDeleted)),
  )
}

export function deleteSubject(call: Call, subject: string): object {
  const { store, caller } = call
  requirePermission(caller, 'delete', subject)
  const [all, live] = [versionsOf(store, subject, true), liveVersions(store, subject)]
  const isPermanent = isSet(call, 'permanent')
  if (isPermanent && live.length > 0) throw notSoftDeleted('subjectNotSoftDeleted', `Subject '${subject}'`)
  if (!isPermanent && live.length === 0) throw softDeleted('subjectSoftDeleted', `Subject '${subject}'`)
  const doomed = isPermanent ? all : live
  remove(store, subject, doomed, isPermanent)
  return doomed.map(({ version }) => version)
}

export function deleteVersion(call: Call, subject: string, wanted: number): number {
  const { store, caller } = call
  requirePermission(caller, 'delete', subject)
  const doomed = requireVersion(versionsOf(store, subject, true), wanted)
  const isPermanent = isSet(call, 'permanent')
  const title = `Subject '${subject}' Version ${doomed.version}`
  if (isPermanent && !doomed.isDeleted) throw notSoftDeleted('versionNotSoftDeleted', title)
  if (!isPermanent && doomed.isDeleted) throw softDeleted('versionSoftDeleted', title)
  remove(store, subject, [doomed], isPermanent)
  return doomed.version
}

/** Deletes versions, unless a schema refers to one. A schema that is itself soft-deleted prevents only a permanent delete. */
function remove(store: Store, subject: string, doomed: readonly Version[], isPermanent: boolean): void {
  requireWritable(store, subject)
  const numbers = new Set(doomed.map(({ version }) => version))
  const stays = (name: string, { version, isDeleted }: Version): boolean =>
    (isPermanent || !isDeleted) && !(name === subject && numbers.has(version))
  for (const version of numbers) {
    const referrer = store.referrers(subject, version).find((id) => isUsed(store, id, stays))
    if (referrer === undefined) continue
    const text = `The schema with id ${referrer} refers to version ${version} of subject '${subject}'`
    throw new Refusal(errorCodes.referenced, text)
  }
  const versions = store.versions(subject).flatMap((each): Version | [] => {
    if (!numbers.has(each.version)) return each
    return isPermanent ? [] : { ...each, isDeleted: true }
  })
  store.setVersions(subject, versions)
}

function isUsed(store: Store, id: number, counts: (subject: string, version: Version) => boolean): boolean {
  return store.hasSubjectWith(id, (subject) =>
    store.versions(subject).some((each) => each.id === id && counts(subject, each)),
  )
}

function deletionFilter(call: Call): (isDeleted: boolean) => boolean {
  const [isDeletedOnly, withDeleted] = [isSet(call, 'deletedOnly'), isSet(call, 'deleted')]
  return (isDeleted) => (isDeletedOnly ? isDeleted : withDeleted || !isDeleted)
}

function softDeleted(error: 'subjectSoftDeleted' | 'versionSoftDeleted', title: string): Refusal {
  return new Refusal(
    errorCodes[error],
    `${title} was soft deleted. Set permanent=true to delete it permanently`,
  )
}

function notSoftDeleted(error: 'subjectNotSoftDeleted' | 'versionNotSoftDeleted', title: string): Refusal {
  return new Refusal(errorCodes[error], `${title} must be deleted without permanent=true first`)
}
