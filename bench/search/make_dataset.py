"""Writes vectors, queries and their exact neighbors to a folder. Arguments: KIND COUNT FOLDER."""
import json
import re
import sys
from pathlib import Path

import numpy as np

ROOT = Path(__file__).parents[2]
MODEL = "Xenova/all-MiniLM-L6-v2"
DIMENSIONS, QUERIES, K = 384, 500, 10
PHRASE_WORDS = 8
random = np.random.default_rng(1)


def synthetic(count):
    """Returns overlapping clusters in 48 dimensions, projected to all dimensions, plus noise."""
    def normal(*shape):
        return random.standard_normal(shape, dtype=np.float32)

    points = 0.7 * normal(100, 48)[random.integers(100, size=count)] + normal(count, 48)
    return points @ normal(48, DIMENSIONS) + normal(count, DIMENSIONS)


def phrases(count):
    """Returns distinct phrases from this project's manual and comments."""
    texts = [path.read_text() for path in sorted(ROOT.glob("docs/**/*.md"))]
    for path in sorted(ROOT.glob("src/**/*.ts")):
        texts += re.findall(r"/\*\*(.*?)\*/", path.read_text(), re.DOTALL)
    words = re.findall(r"\b[A-Za-z][a-z]*\b", " ".join(texts))
    found = sorted({" ".join(words[at:at + PHRASE_WORDS]).lower() for at in range(0, len(words), PHRASE_WORDS)})
    if len(found) < count:
        sys.exit(f"only {len(found)} of {count} phrases are available; lower --scale")
    return [found[at] for at in random.permutation(len(found))[:count]]


def embeddings(count):
    import onnxruntime
    from huggingface_hub import hf_hub_download
    from tokenizers import Tokenizer

    tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json")).compile()
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    model = onnxruntime.InferenceSession(hf_hub_download(MODEL, "onnx/model.onnx"), options)
    tokens = [np.trim_zeros(np.array(tokenizer.encode(text).ids, dtype=np.int64)) for text in phrases(count)]
    lengths = np.array([len(ids) for ids in tokens])
    vectors = np.empty((count, DIMENSIONS), dtype=np.float32)
    # Phrases of equal length need no padding.
    for length in np.unique(lengths):
        rows = np.flatnonzero(lengths == length)
        for batch in np.array_split(rows, len(rows) // 32 + 1):
            ids = np.stack([tokens[row] for row in batch])
            inputs = {"input_ids": ids, "attention_mask": np.ones_like(ids), "token_type_ids": np.zeros_like(ids)}
            vectors[batch] = model.run(None, inputs)[0].mean(axis=1)
    return vectors


def neighbors(vectors, queries):
    return [np.argpartition(-row, K)[:K].tolist() for row in queries @ vectors.T]


def main(kind, count, folder):
    rows = {"synthetic": synthetic, "embeddings": embeddings}[kind](QUERIES + count + count // 2)
    rows /= np.linalg.norm(rows, axis=1, keepdims=True)
    queries, vectors, replacements = np.split(rows, [QUERIES, QUERIES + count])
    folder.mkdir(parents=True, exist_ok=True)
    for name, array in {"queries": queries, "vectors": vectors, "replacements": replacements}.items():
        array.tofile(folder / f"{name}.f32")
    replaced = np.concatenate([replacements, vectors[len(replacements):]])
    truth = {"neighbors": neighbors(vectors, queries), "neighborsAfterReplacement": neighbors(replaced, queries)}
    (folder / "truth.json").write_text(json.dumps({"dimensions": DIMENSIONS, **truth}))


main(sys.argv[1], int(sys.argv[2]), Path(sys.argv[3]))
