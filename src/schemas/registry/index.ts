/**
 * registry: the rules of the schema registry, with Confluent's REST API. A request and the stored entries go in; a reply and the
 * changes of the entries come out.
 *
 * Terms
 * - A *schema* is a text with its type and references. It has an *id*, which records carry, and a *GUID*, which is its hash.
 *   An import keeps the text and the GUID of the other registry, also of a schema that the parsers here cannot read.
 * - A *subject* is a name for a list of *versions*, and each version is a schema. Many subjects can share a schema.
 * - A *soft delete* hides a version, and its id still resolves. A *permanent delete* must follow a soft one.
 * - A *parser request* asks for work on the text of a schema. The rules never parse a text themselves, because that can take
 *   long.
 *
 * Invariants
 * 1. Every change also changes the entry `head`, by compare-and-swap. So a change takes effect only on the state for which it was
 *    checked: no id is given twice, and no version escapes the compatibility check.
 * 2. The registry never gives out an id again, also after a permanent delete or an import.
 * 3. A version stays as long as a schema refers to it.
 * 4. An id never changes its meaning, and a schema keeps every GUID that it has had. Only an import may change its layout.
 * 5. A request reads only the entries of its subject and its schemas. Only lists, and the start of an import, read more.
 *
 * Subjects have no access rules of their own. They follow those of their topic, so that whoever may produce may also register.
 *
 * Files in reading order: contract, routes, request, store, evolution, identity, import, subjects, schemas, settings,
 * permissions, refusal.
 * Format: docs/internals/formats/catalog.md.
 *
 * Source: Confluent Schema Registry 8.5, rest/resources and storage/KafkaSchemaRegistry.java. Not implemented: contexts,
 * rule sets, metadata, tags, aliases, associations, exporters.
 */
export type {
  Caller,
  KeyedParserRequest,
  Outcome,
  ParserRequest,
  ParserResponse,
  RegistryReply,
  RegistryRequest,
} from './contract.ts'
export { errorCodes, Refusal } from './refusal.ts'
export { respond } from './routes.ts'
