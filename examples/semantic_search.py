"""
Finds sentences by meaning, in a Holdfast cluster with any number of shards.

    pip install redis numpy onnxruntime tokenizers==1.0.1 huggingface_hub
    python semantic_search.py redis://127.0.0.1:6379 "Can I get my money back?"

With TLS and a user, the URL is rediss://USER:PASSWORD@HOST:PORT?ssl_ca_certs=CA_FILE.
The first run downloads the model from Hugging Face.
"""

import sys

import numpy
from huggingface_hub import hf_hub_download
from onnxruntime import InferenceSession
from redis import RedisCluster, ResponseError
from redis.commands.search.field import VectorField
from redis.commands.search.index_definition import IndexDefinition
from redis.commands.search.query import Query
from tokenizers import Tokenizer

MODEL = "Xenova/all-MiniLM-L6-v2"
ANSWERS = [
    "Returned items are refunded within five days.",
    "Parcels usually arrive two days after the order.",
    "You can reset your password on the login page.",
    "Our stores are open from nine to six.",
]

url, question = sys.argv[1:]
tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json")).compile()
model = InferenceSession(hf_hub_download(MODEL, "onnx/model.onnx"))


def embed(text: str) -> bytes:
    """Returns the mean of the token vectors as 384 float32 values."""
    tokens = tokenizer.encode(text)
    ids = numpy.int64([tokens.ids[: sum(tokens.attention_mask)]])
    inputs = {"input_ids": ids, "attention_mask": numpy.ones_like(ids), "token_type_ids": numpy.zeros_like(ids)}
    return model.run(None, inputs)[0][0].mean(axis=0).tobytes()


client = RedisCluster.from_url(url, protocol=2)
index = client.ft("answers")
try:
    field = VectorField("embedding", "HNSW", {"TYPE": "FLOAT32", "DIM": 384, "DISTANCE_METRIC": "COSINE"})
    index.create_index([field], definition=IndexDefinition(prefix=["answer:"]))
except ResponseError as error:
    if "already exists" not in str(error):
        raise

for number, text in enumerate(ANSWERS):
    client.hset(f"answer:{number}", mapping={"text": text, "embedding": embed(text)})

nearest = Query("*=>[KNN 2 @embedding $question AS distance]").sort_by("distance").return_fields("text", "distance")
for hit in index.search(nearest, {"question": embed(question)}).docs:
    print(f"{float(hit.distance):.2f}  {hit.text}")
