"""embed.py WORDNET COUNT FILE: writes the first COUNT embeddings of short texts, each as 384 little-endian floats.

The texts are the summaries of Debian's packages from standard input, filled up with definitions from WordNet, in random order.
"""

import random
import sys
from pathlib import Path

import numpy as np
import onnxruntime
from huggingface_hub import hf_hub_download
from tokenizers import Tokenizer

MODEL = "Xenova/all-MiniLM-L6-v2"
TEXT_COUNT = 101_000
TOKEN_COUNT_MAX = 20
SEPARATOR_TOKEN = 102
BLOCK_SIZE, BATCH_SIZE = 4_096, 32


def read_texts(wordnet, count):
    summaries = {line.strip().lower() for line in sys.stdin} - {""}
    definitions = {
        line.split("|")[1].split(";")[0].strip().lower()
        for kind in ("noun", "verb", "adj")
        for line in (wordnet / f"data.{kind}").read_text().splitlines()
        if "|" in line
    }
    short = sorted(text for text in definitions - summaries if 12 < len(text) < 70)
    if count > len(summaries) + len(short):
        sys.exit(f"there are only {len(summaries) + len(short)} texts")
    random.seed(1)
    texts = sorted(summaries) + random.sample(short, max(0, max(count, TEXT_COUNT) - len(summaries)))
    random.shuffle(texts)
    return texts[:count]


def embed(model, token_lists):
    """Returns the normalised mean of the vectors of each list's tokens. A batch has lists of similar length, to save padding."""
    order = np.argsort([len(tokens) for tokens in token_lists])
    vectors = np.zeros((len(token_lists), 384), "<f4")
    for first in range(0, len(order), BATCH_SIZE):
        rows = order[first : first + BATCH_SIZE]
        width = len(token_lists[rows[-1]])
        ids = np.array([token_lists[row] + [0] * (width - len(token_lists[row])) for row in rows])
        mask = (ids > 0).astype(np.int64)
        hidden = model.run(None, {"input_ids": ids, "attention_mask": mask, "token_type_ids": ids * 0})[0]
        sums = (hidden * mask[:, :, None]).sum(1)
        vectors[rows] = sums / np.linalg.norm(sums, axis=1, keepdims=True)
    return vectors


def main(wordnet, count, path):
    texts = read_texts(Path(wordnet), int(count))
    tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json")).compile()
    model = onnxruntime.InferenceSession(hf_hub_download(MODEL, "onnx/model_quantized.onnx"))

    def tokens_of(text):
        tokens = [int(token) for token in tokenizer.encode(text).ids if token]
        return [*tokens[:-1][: TOKEN_COUNT_MAX - 1], SEPARATOR_TOKEN]

    with open(path, "wb") as file:
        for first in range(0, len(texts), BLOCK_SIZE):
            file.write(embed(model, [tokens_of(text) for text in texts[first : first + BLOCK_SIZE]]).tobytes())


main(*sys.argv[1:])
