// FT.INFO. The names and their order are those of Redis, without the figures that describe only its own structures.
// In RESP2, go-redis reads the cursors, the errors and the statistics of fields by position, so these must lack no entry.
import type { Reply } from '../codec/index.ts'
import type { IndexFacts, Reader } from './contract.ts'
import type { Definition } from './definition.ts'
import { limits } from './limits.ts'
import { allFlags, type Field } from './schema.ts'
import { statusMap } from './search-command.ts'
import { bytesOf } from './segment.ts'
import { type Failures, type Snapshot, wholeIndex } from './snapshot.ts'

/** `documentCount` counts the documents that the reader may read. */
export function infoOf(snapshot: Snapshot, facts: IndexFacts, reader: Reader, documentCount: number): Reply {
  const { definition, parts, failures } = snapshot
  const fields = [...definition.fields.values()]
  const sum = (numberOf: (part: (typeof parts)[number]) => number): number =>
    parts.reduce((sum, part) => sum + numberOf(part), 0)
  const vectorBytes = [...snapshot.vectors.values()].reduce(
    (sum, index) => sum + index.statistics().usedBytes,
    0,
  )
  const recordCount = sum(({ terms }) => terms.counts().postingCount)
  const positionCount = sum(({ terms }) => terms.counts().positionCount)
  const positionBytes = sum(({ terms }) => terms.counts().positionCount * (terms.counts().isWide ? 4 : 2))
  const invertedBytes = sum(({ terms }) => terms.heldBytes())
  const { cursors } = facts
  return statusMap({
    index_name: facts.name,
    index_options: definition.flags.map((status) => ({ status })),
    index_definition: definitionOf(definition),
    attributes: fields.map((field) => attributeOf(field, reader.version)),
    num_docs: documentCount,
    max_doc_id: snapshot.version,
    // A term counts once for each segment that has it.
    num_terms: sum(({ terms }) => terms.texts.count),
    num_records: recordCount,
    inverted_sz_mb: mebibytes(invertedBytes),
    vector_index_sz_mb: mebibytes(vectorBytes),
    // The positions are a part of the inverted index, and the keys are a part of the table of documents.
    offset_vectors_sz_mb: mebibytes(positionBytes),
    doc_table_size_mb: mebibytes(sum(({ documents }) => documents.heldBytes())),
    sortable_values_size_mb: mebibytes(
      sum((part) => bytesOf(part) - part.terms.heldBytes() - part.documents.heldBytes()),
    ),
    key_table_size_mb: mebibytes(sum(({ documents }) => documents.keys.heldBytes())),
    total_index_memory_sz_mb: mebibytes(sum(bytesOf) + vectorBytes),
    records_per_doc_avg: average(
      recordCount,
      sum(({ documents }) => documents.count),
    ),
    bytes_per_record_avg: average(invertedBytes, recordCount),
    offsets_per_term_avg: average(positionCount, recordCount),
    offset_bits_per_record_avg: average(8 * positionBytes, positionCount),
    hash_indexing_failures: failures.get(wholeIndex)?.count ?? 0,
    indexing: Number(facts.builtShare < 1),
    percent_indexed: { double: facts.builtShare },
    cursor_stats: statusMap({
      global_idle: cursors.allCount,
      global_total: cursors.allCount,
      index_capacity: cursors.countMax,
      index_total: cursors.count,
    }),
    ...(definition.hasOwnStopWords && { stopwords_list: [...definition.stopWords] }),
    'Index Errors': errorsOf(failures.get(wholeIndex), reader),
    'field statistics': fields.map(({ identifier, name, number }) =>
      statusMap({ identifier, attribute: name, 'Index Errors': errorsOf(failures.get(number), reader) }),
    ),
  })
}

function mebibytes(bytes: number): Reply {
  return { double: bytes / 2 ** 20 }
}

function average(total: number, count: number): Reply {
  return { double: count === 0 ? 0 : total / count }
}

function definitionOf({
  on,
  prefixes,
  filter,
  language,
  languageField,
  score,
  scoreField,
  payloadField,
}: Definition): Reply {
  return statusMap({
    key_type: on.toUpperCase(),
    prefixes,
    ...(filter && { filter: filter.text }),
    ...(language.name !== 'english' && { default_language: language.name }),
    ...(languageField && { language_field: languageField.identifier }),
    default_score: { double: score },
    ...(scoreField && { score_field: scoreField.identifier }),
    ...(payloadField && { payload_field: payloadField.identifier }),
  })
}

function attributeOf(
  { identifier, name, type, weight, separator, vector, flags }: Field,
  version: 2 | 3,
): Reply {
  const entries = {
    identifier,
    attribute: name,
    type,
    ...(type === 'TEXT' && { WEIGHT: { double: weight } }),
    ...(type === 'TAG' && { SEPARATOR: separator }),
    ...(vector && {
      algorithm: vector.hnsw === undefined ? 'FLAT' : 'HNSW',
      data_type: vector.type,
      dim: vector.dimensions,
      distance_metric: vector.metric,
    }),
    ...(vector?.hnsw && { M: vector.hnsw.m, ef_construction: vector.hnsw.efConstruction }),
  }
  const set = allFlags.filter((flag) => flags.has(flag))
  return version === 3 ? statusMap({ ...entries, flags: set }) : [...Object.entries(entries).flat(), ...set]
}

/** The last error can quote its document, so only a reader of that key sees it. A key that was cut short proves nothing. */
function errorsOf(failures: Failures | undefined, { mayRead }: Reader): Reply {
  const maySee = ({ lastKey }: Failures): boolean =>
    mayRead === undefined || (lastKey.length < limits.termBytes && mayRead(lastKey))
  const shown = failures !== undefined && maySee(failures) ? failures : undefined
  return statusMap({
    'indexing failures': failures?.count ?? 0,
    'last indexing error': shown?.lastError ?? 'N/A',
    'last indexing error key': shown?.lastKey ?? 'N/A',
  })
}
