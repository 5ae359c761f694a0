/**
 * groups/directory: who owns a data directory, and what has happened to it. Format: docs/internals/formats/directory.md.
 *
 * Files in reading order: `identity`, `data-owner` (refuses the directory of another member), `directory-marks`, `drop-replica`
 * (after a move). After an operator has stepped in: `old-copy`, `force-new-cluster`.
 */
export { checkDataOwner, newestMembers, schemeWarning } from './data-owner.ts'
export { clearMark, hasMark, setMark } from './directory-marks.ts'
export { dropReplica, type StoredReplica, storedEpoch, storedGroups } from './drop-replica.ts'
export {
  clearForcedEnd,
  clearForcedMark,
  forceGroup,
  forceNewCluster,
  hasOnlyFormerVoters,
  isAlone,
  readForcedEnd,
  requireMemberData,
  termsAhead,
} from './force-new-cluster.ts'
export { type Identity, readIdentity, writeIdentity } from './identity.ts'
export { OldCopyWatch } from './old-copy.ts'
