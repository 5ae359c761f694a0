/** Commands, results and state of a partition group, as its users see them. */

/** Topic id as 32 hex digits, "-", partition number. Also the name of the partition's directory. */
export type PartitionName = string

export type EventCommand =
  /**
   * With `producersMax`, a partition forgets no active producer, and refuses a new producer with `policyViolation` if it has that
   * many active ones. Without it, a partition with too many producers forgets the oldest.
   */
  | {
      readonly kind: 'append'
      readonly appends: readonly Append[]
      readonly producersMax?: number | undefined
    }
  | DeliverCommand
  | RestoreCommand
  /** Deletes the records before an offset: for DeleteRecords and for retention. */
  | { readonly kind: 'trim'; readonly trims: readonly Trim[] }
  /**
   * Deletes whole partitions with all offsets that consumer groups have committed for them. Appends that are still on their way
   * are refused. So a partition cannot be created again under the same name.
   */
  | { readonly kind: 'drop'; readonly partitions: readonly PartitionName[] }
  | ({ readonly kind: 'saveShare' } & SaveShare)
  /** Ends transactions in partitions. Their coordinator has decided the outcome before. */
  | { readonly kind: 'mark'; readonly marks: readonly Mark[] }
  | ConfigureCommand
  /** Places a hold, or replaces the one with its id. */
  | ({ readonly kind: 'hold' } & Hold)
  | { readonly kind: 'release'; readonly holds: readonly string[] }
  | SplitCommand
  | CoordinatorCommand

/** What the catalog says about a topic or a share group. */
export interface Settings {
  /** `topic/` and the id of a topic, or `group/` and the name of a share group. */
  readonly name: string
  /** The version of the entry in the catalog. 0 for a tombstone. */
  readonly version: number
  /** Undefined: the tombstone of a topic. Its partitions accept no more batches. */
  readonly configuration: Readonly<Record<string, string>> | undefined
}

export interface StoredSettings extends Settings {
  /** The index of the log entry that wrote these settings. */
  readonly index: number
}

/** Stores settings. It has no effect unless `replaces` is the `index` of the stored settings, or 0 if there are none. */
export interface ConfigureCommand extends Settings {
  readonly kind: 'configure'
  readonly replaces: number
}

/** Protects the records that a backup still has to read. Times are those of the group clock. */
export interface Hold {
  readonly id: string
  /** The ids of the topics whose deleted records it keeps. */
  readonly topics: readonly string[]
  /** When the backup began, or its last increment. */
  readonly sinceMs: number
  /** A segment may be compacted only if its last batch was appended before this time. */
  readonly compactableBeforeMs: number
}

/** Gives partitions and slots to a new group. A second command for the same child changes nothing. */
export interface SplitCommand {
  readonly kind: 'split'
  readonly child: number
  /** The partitions that move to the child, including those without records. */
  readonly partitions: readonly PartitionName[]
  readonly slots: readonly number[]
}

/** Commands for a group that coordinates consumer groups and transactions. */
export type CoordinatorCommand =
  | { readonly kind: 'commitOffsets'; readonly group: string; readonly offsets: readonly CommittedOffset[] }
  /** Deletes the committed offsets of a consumer group in `partitions`, or in all partitions if that is undefined. */
  | {
      readonly kind: 'deleteOffsets'
      readonly group: string
      readonly partitions: readonly PartitionName[] | undefined
    }
  /** Deletes the offsets of a group that has no members, if neither they nor its state were written for `unusedMs`. */
  | { readonly kind: 'expireOffsets'; readonly group: string; readonly unusedMs: number }
  /** Stores the state of a consumer group as opaque bytes, or deletes it if `state` is undefined. */
  | { readonly kind: 'saveGroup'; readonly group: string; readonly state: Uint8Array | undefined }
  /** Reserves the next `count` producer ids. Only the first partition group gets this command. */
  | { readonly kind: 'reserveProducerIds'; readonly count: number }
  /** Gives reserved ids to a group that has only some slots, for its transactional producers. */
  | { readonly kind: 'grantProducerIds'; readonly first: number; readonly count: number }
  /**
   * Stages offsets until the outcome of their transaction is known. The transaction already names this consumer group. The
   * command has no effect in another Raft term than `term`.
   */
  | (StagedTransaction & {
      readonly kind: 'stageOffsets'
      readonly term: number
      readonly offsets: readonly CommittedOffset[]
    })
  /** Commits or discards staged offsets. A retry changes nothing. */
  | (StagedTransaction & { readonly kind: 'settleOffsets'; readonly isCommitted: boolean })
  | TransactionCommand

interface StagedTransaction {
  readonly group: string
  readonly transactionalId: string
  readonly transaction: number
}

/**
 * Appends the records of an etcd transaction, which group 0 has committed. Names of deliveries sort in the order of its log. The
 * command does nothing unless `previous` is the last delivery. So each is appended once and in order, also if it is retried.
 */
export interface DeliverCommand {
  readonly kind: 'deliver'
  /** The name of the delivery before this one. Empty if there was none. */
  readonly previous: string
  readonly name: string
  readonly appends: readonly Append[]
}

/**
 * Stores batches of a backup at the offsets that they have. The command does nothing unless the partition ends at `after`, and
 * the batches continue it without a gap. So it can be repeated at any time. The partition does not learn their producers.
 */
export interface RestoreCommand {
  readonly kind: 'restore'
  readonly partition: PartitionName
  /**
   * The end offset that the partition must have. 0 means that it has no state yet; its first batch must then contain
   * `startOffset`.
   */
  readonly after: number
  readonly startOffset: number
  readonly segmentBytesMax: number
  /** The transactions that the abort markers in `batches` end, in the order of these markers. */
  readonly aborted: readonly AbortedTransaction[]
  /** Whole batches, one after the other. The caller has checked their checksums. */
  readonly batches: Uint8Array
}

export interface Append {
  readonly partition: PartitionName
  /** One record batch, checked by the caller: its checksum, and that it may be written to this topic. */
  readonly batch: Uint8Array
  /** A new segment begins before a batch that would exceed this. */
  readonly segmentBytesMax: number
  /** A new segment also begins when the present one is older than this. Undefined: it may have any age. */
  readonly segmentMsMax?: number | undefined
  /** Number of the transaction to which the batch belongs. Undefined: to none. */
  readonly transaction?: number | undefined
  /**
   * A producer that is new to the partition may begin with any sequence number. Otherwise it gets `unknownProducerId` unless it
   * begins with 0.
   */
  readonly anySequence?: boolean | undefined
}

/** Ends one transaction in one partition, as its coordinator decided. A retry changes nothing. */
export interface Mark {
  readonly partition: PartitionName
  readonly transaction: number
  readonly isCommitted: boolean
  readonly producer: ProducerEpoch
  /** The Raft term of the partition group that coordinates the transaction. */
  readonly coordinatorEpoch: number
}

/** A producer in one of its epochs. Each new epoch excludes requests of earlier ones. */
export interface ProducerEpoch {
  readonly id: number
  readonly epoch: number
}

/** A command that changes a transactional producer, in the group that owns the slot of its id. Each one can be retried. */
export type TransactionCommand = {
  readonly transactionalId: string
  /**
   * The command has no effect in another Raft term than this one. Undefined: any term will do. A client that gets no response
   * asks the next coordinator, and continues. Without this check, its old request could end or change its next transaction.
   */
  readonly term?: number | undefined
} & (
  | {
      /** Gives the producer its next epoch. An open transaction is aborted first. */
      readonly kind: 'initProducer'
      readonly timeoutMs: number
      /** The id and the epoch that the client already has. Undefined: it is new, and replaces every earlier one. */
      readonly known: ProducerEpoch | undefined
    }
  | {
      /** Adds partitions to the transaction. */
      readonly kind: 'joinTransaction'
      readonly producer: ProducerEpoch
      readonly partitions: readonly TransactionPartition[]
      /** Begins a transaction if none is open. False: only checks that one is open and has these partitions. */
      readonly canBegin: boolean
    }
  | {
      /**
       * Adds offsets, which become visible when the transaction commits. Once a split has spread the slots, the command only
       * names the consumer group, and `stageOffsets` carries the offsets.
       */
      readonly kind: 'addOffsets'
      readonly producer: ProducerEpoch
      readonly canBegin: boolean
      readonly group: string
      readonly offsets: readonly CommittedOffset[]
    }
  | {
      /** Decides the outcome. From then on, it is the same whatever fails. */
      readonly kind: 'endTransaction'
      readonly producer: ProducerEpoch
      readonly isCommitted: boolean
      /** The producer gets a new epoch (KIP-890). So no request of this transaction can reach the next one. */
      readonly hasNewEpoch: boolean
    }
  /** Aborts a transaction that is open for too long, and excludes its producer. */
  | { readonly kind: 'expireTransaction'; readonly transaction: number }
  /** Records that all partitions of the transaction have its marker. `hasSettled`: its staged offsets are settled, too. */
  | { readonly kind: 'completeTransaction'; readonly transaction: number; readonly hasSettled?: true }
)

export interface TransactionPartition {
  readonly partition: PartitionName
  /** The number of the partition group that holds the partition. */
  readonly group: number
}

export interface TransactionResult {
  readonly kind: 'transaction'
  /** An error code of the Kafka protocol. `concurrentTransactions`: the last transaction is still ending. */
  readonly errorCode: number
  /** The id and the epoch of the producer after the command. Undefined after an error. */
  readonly producer: ProducerEpoch | undefined
  /** Number of the open transaction, or of the last one. 0 if there is none, and after an error. */
  readonly transaction: number
}

export interface Trim {
  readonly partition: PartitionName
  /** The new start, at most the end of the partition. An earlier one than the present start changes nothing. */
  readonly startOffset: number
}

export interface CommittedOffset {
  readonly partition: PartitionName
  readonly offset: number
  /** -1: unknown. */
  readonly leaderEpoch: number
  /** At most `offsetMetadataBytesMax` bytes as UTF-8. The caller checks it. */
  readonly metadata: string
}

/**
 * Stores the progress of a share group in a partition as opaque bytes. The command is refused unless `version` is that of the
 * stored state (0 if there is none), so a former leader cannot replace what its successor has saved.
 */
export interface SaveShare {
  readonly partition: PartitionName
  readonly group: string
  readonly version: number
  /** The new state. Undefined deletes the stored one. */
  readonly state: Uint8Array | undefined
}

/** How far a share group is in a partition. */
export interface SavedShare {
  /** Differs from that of every earlier state. */
  readonly version: number
  readonly state: Uint8Array
}

export interface PlacedShare extends SavedShare {
  readonly partition: PartitionName
  readonly group: string
}

export interface StoredOffset extends CommittedOffset {
  /** Group clock when it was committed. */
  readonly committedMs: number
}

export type EventResult =
  /** `results` is in the order of `appends`. It is empty if a delivery was ignored because it was not the next one. */
  | { readonly kind: 'appended'; readonly results: readonly AppendResult[] }
  /** `results` is in the order of `trims`. */
  | { readonly kind: 'trimmed'; readonly results: readonly TrimResult[] }
  /** The end of the partition after the command. */
  | { readonly kind: 'restored'; readonly endOffset: number }
  /** The reserved ids begin at `first`. There are as many as the command requested. */
  | { readonly kind: 'producerIds'; readonly first: number }
  | TransactionResult
  /** The version of the saved state. Undefined: it was refused, because another writer has changed the state. */
  | { readonly kind: 'shareSaved'; readonly version: number | undefined }
  | { readonly kind: 'done' }
  /** The command has no effect, because a split has given away something that it names. */
  | { readonly kind: 'moved' }

export interface AppendResult {
  /** An error code of the Kafka protocol. 0: the batch is stored, now or by an earlier request that this one retries. */
  readonly errorCode: number
  /** Offset of the first record. -1 after an error. */
  readonly baseOffset: number
  /** Start of the partition. */
  readonly startOffset: number
}

export interface TrimResult {
  /** An error code of the Kafka protocol. */
  readonly errorCode: number
  /** Start of the partition after the command. */
  readonly startOffset: number
}

/** A file of a partition: the batches from `baseOffset` to `endOffset`, without gaps. */
export interface Segment {
  readonly baseOffset: number
  readonly endOffset: number
  readonly bytes: number
  /** Largest timestamp of its records. Clients choose them, so it can be anything. */
  readonly maxTimestamp: number
  /** Group clock when the last batch was appended. */
  readonly appendedMs: number
}

/** A partition as of now. The value does not change later. */
export interface PartitionState {
  /** First offset that can be read. It may be inside a segment, and inside a batch. */
  readonly startOffset: number
  /** Offset of the next record. All records before it are committed, so it is the high-water mark too. */
  readonly endOffset: number
  /** Records before it belong to no open transaction. Consumers of committed records read up to here. */
  readonly stableOffset: number
  readonly segments: readonly Segment[]
  /** The first offset of each leader epoch (Raft term) that has records. */
  readonly epochs: readonly EpochStart[]
  /** The group clock. Undefined: nothing expires by time. */
  readonly clockMs?: number
}

/** A transaction that was aborted in a partition. Consumers of committed records skip its batches. */
export interface AbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
  /** Offset of the marker. */
  readonly lastOffset: number
}

/** A producer with numbered batches in a partition. */
export interface PartitionProducer extends ProducerEpoch {
  readonly lastSequence: number
  /** First offset of its open transaction. */
  readonly transactionStart: number | undefined
}

export interface EpochStart {
  readonly epoch: number
  readonly startOffset: number
}

/** The changes to the partition files, in this order: restored, removed, appends, given. Doing it twice is the same as once. */
export interface FileChanges {
  /**
   * After a start or a restore: the files contain exactly these segments with these lengths. Longer ones are cut, all others
   * deleted. A missing file is no damage: it was deleted after the snapshot was taken. The log, which is applied again, may first
   * append to it and then deletes it again. Until then, no client reads it.
   */
  readonly restored: ReadonlyMap<PartitionName, readonly Segment[]> | undefined
  /** Whole partitions (`segments` undefined) or segments by base offset. Some of them may have no file yet. */
  readonly removed: readonly {
    readonly partition: PartitionName
    readonly segments: readonly number[] | undefined
  }[]
  readonly appends: readonly SegmentAppend[]
  readonly given?: readonly GivenPartitions[]
}

/** The files of these partitions leave the group with a split. */
export interface GivenPartitions {
  readonly child: number
  readonly partitions: readonly PartitionName[]
}

export interface SegmentAppend {
  readonly partition: PartitionName
  /** Base offset of the segment. Its file is new if `position` is 0. */
  readonly segment: number
  /** The position of the first batch in the file. */
  readonly position: number
  readonly batches: readonly Uint8Array[]
}
