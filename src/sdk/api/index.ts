/**
 * sdk/api: `KeyStore`, the interface for programs that use keys, leases and watches. sdk/embedded and sdk/client implement it,
 * and sdk/recipes is built on it. It has types only.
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
