/**
 * key-store: the interface for programs that use keys, leases and watches. An embedded node and a client of a cluster implement
 * it, and everything in `coordination` is built on it. It has types only.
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
