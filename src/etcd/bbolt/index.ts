/**
 * bbolt: writes and reads files of bbolt, the store behind etcd. A file is a tree of buckets; a bucket has pairs that are sorted
 * by key.
 *
 * Terms, as in bbolt:
 * - *Page*: the unit of the file. An element that is larger than a page continues in the pages that follow (*overflow*).
 * - *Leaf*: a page with pairs. *Branch*: a page that lists child pages, each by its first key and its number.
 * - *Meta*: the first two pages. The valid one with the later transaction counts.
 * - *Inline bucket*: a small bucket whose only leaf is in its entry and not in a page.
 *
 * Invariants:
 * 1. The writer takes sorted pairs and keeps one unfinished page for each level of the tree, so its memory does not grow with
 *    the file.
 * 2. The reader visits each page at most once and reads nothing outside of the file. So a damaged file ends in `data-damaged`,
 *    in a time and with a memory that its size bounds.
 *
 * Files in reading order: `format`, `writer`, `reader`.
 * Source: go.etcd.io/bbolt 1.4 (page.go, meta.go, tx_check.go).
 * Not included: changes of an existing file, buckets in buckets, and the list of free pages, which only a change needs.
 */
export { BoltReader, type BoltSource } from './reader.ts'
export { BoltWriter, type BucketWriter } from './writer.ts'
