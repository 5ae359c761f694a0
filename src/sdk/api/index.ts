/**
 * sdk/api: `KeyStore`, the interface for programs that use keys, leases and watches. sdk/embedded and sdk/client implement it,
 * and sdk/recipes is built on it. `transaction` is what the function of `runTransaction` gets, and `lent-keys` ends its use.
 * `unknown-options` refuses an option that a function does not have.
 */
export type {
  CallOptions,
  CompareInput,
  DeleteInput,
  DeleteOptions,
  Key,
  KeyOptions,
  KeyStore,
  KeyValueList,
  Lease,
  LeaseReference,
  LeaseStatus,
  ListOptions,
  OperationInput,
  PutInput,
  PutOptions,
  RangeInput,
  ReadOptions,
  RecordInput,
  RecordTransactionInput,
  RecordTransactionResult,
  StoredRecord,
  TransactionInput,
  WatchOptions,
} from './contract.ts'
export { lendKeys } from './lent-keys.ts'
export type { Committer, KeyTransaction, OpenTransaction, Participant } from './transaction.ts'
export { checkOptions, optionHint, refuseOptions } from './unknown-options.ts'
export type { KeyVersions, PutVersionOptions, Version, VersionOptions, Versions } from './versions.ts'
