#!/bin/sh
# Indexes the products of a shop, and searches them by words, price and color. Each result has all writes before it.
set -eu

# With an installed package, set QUORATE='npx quorate'.
redis() { ${QUORATE:-bin/quorate} redis "$@"; }

if ! redis FT._LIST | grep -q products; then
  redis FT.CREATE products ON JSON PREFIX 1 product: SCHEMA \
    '$.name' AS name TEXT '$.colors[*]' AS color TAG '$.kind' AS kind TAG '$.price' AS price NUMERIC SORTABLE
fi
redis JSON.MSET \
  product:1 '$' '{"name":"Wooden chair","kind":"seat","colors":["red","white"],"price":49}' \
  product:2 '$' '{"name":"Folding steel chair","kind":"seat","colors":["red"],"price":89}' \
  product:3 '$' '{"name":"Wooden table","kind":"table","colors":["white"],"price":199}'

echo 'Red chairs up to 60, before and after a discount:'
search() { redis FT.SEARCH products 'chairs @color:{red} @price:[0 60]' SORTBY price RETURN 1 name; }
search
redis JSON.SET product:2 '$.price' 39
search

echo 'The number of products of each kind, and their lowest price:'
redis FT.AGGREGATE products '*' LOAD 1 @kind GROUPBY 1 @kind REDUCE COUNT 0 AS count REDUCE MIN 1 @price AS from SORTBY 1 @kind
