"""
Uses JSON and search through libraries: `python search_libraries.py SCENARIO...`. Each scenario writes its data, and
queries it after stdin has ended. Prints "ready" in between, and at the end the names of the scenarios that passed.
"""

import operator
import sys
import traceback
from typing import Annotated, TypedDict

import numpy
from langchain_core.embeddings import DeterministicFakeEmbedding
from redis import Redis, RedisCluster
from redis.backoff import ConstantBackoff
from redis.retry import Retry

from shop import HOST, PASSWORD, PORT, USER

URL = f"rediss://{USER}:{PASSWORD}@{HOST}:{PORT}"
RETRY = {"retry": Retry(ConstantBackoff(0.1), 300)}
EMBEDDING = DeterministicFakeEmbedding(size=64)
TEXTS = [f"note number {i}" for i in range(30)]
METADATA = [{"parity": "odd" if i % 2 else "even", "rank": i} for i in range(30)]


def redis_py():
    from redis.commands.search import reducers
    from redis.commands.search.aggregation import AggregateRequest
    from redis.commands.search.field import NumericField, TagField
    from redis.commands.search.index_definition import IndexDefinition, IndexType
    from redis.commands.search.query import Query

    client = RedisCluster.from_url(URL, **RETRY)
    index = client.ft("py")
    fields = [TagField("$.parity", as_name="parity"), NumericField("$.rank", as_name="rank")]
    index.create_index(fields, definition=IndexDefinition(["py:"], index_type=IndexType.JSON))
    for i, document in enumerate(METADATA):
        client.json().set(f"py:{i}", "$", document)
    yield
    assert client.json().numincrby("py:1", "$.rank", 100) == [101]
    found = index.search(Query("@parity:{odd}").sort_by("rank", asc=False).paging(0, 2))
    assert (found.total, [one.id for one in found.docs]) == (15, ["py:1", "py:29"]), found
    counts = AggregateRequest("*").group_by("@parity", reducers.count().alias("n"))
    assert [int(row[3]) for row in index.aggregate(counts).rows] == [15, 15]
    assert int(index.info()["num_docs"]) == 30
    index.dropindex(delete_documents=True)
    assert client.json().get("py:1") is None


def redisvl():
    from redisvl.index import SearchIndex
    from redisvl.query import CountQuery, TextQuery, VectorQuery, VectorRangeQuery
    from redisvl.query.filter import Num, Tag

    # redisvl selects RESP2 for the cluster clients that it creates, and cannot parse FT.INFO otherwise.
    client = RedisCluster.from_url(URL, protocol=2, **RETRY)
    fields = [
        {"name": "parity", "type": "tag"},
        {"name": "rank", "type": "numeric"},
        {"name": "text", "type": "text"},
        {"name": "v", "type": "vector", "attrs": {"dims": 2, "algorithm": "hnsw", "distance_metric": "l2"}},
    ]
    index = SearchIndex.from_dict({"index": {"name": "vl", "prefix": "vl"}, "fields": fields}, redis_client=client)
    index.create()
    index.load([{**one, "text": TEXTS[i], "v": numpy.float32([i, 0]).tobytes()} for i, one in enumerate(METADATA)])
    yield
    index = SearchIndex.from_existing("vl", redis_client=client)

    def ranks(query):
        return [int(hit["rank"]) for hit in index.query(query)]

    assert ranks(VectorQuery([10.2, 0], "v", ["rank"], Tag("parity") == "odd", num_results=3)) == [11, 9, 13]
    assert ranks(VectorRangeQuery([10.2, 0], "v", ["rank"], distance_threshold=1)) == [10, 11]
    assert ranks(TextQuery("note 17", "text", return_fields=["rank"], stopwords=None))[0] == 17
    assert index.query(CountQuery(Num("rank") >= 25)) == 5


def langchain_memorydb():
    from langchain_aws.vectorstores.inmemorydb import InMemoryDBNum, InMemoryVectorStore

    store = InMemoryVectorStore.from_texts(TEXTS, EMBEDDING, METADATA, index_name="aws", redis_url=URL)
    yield
    store.add_texts(["late"], [{"parity": "even", "rank": 30}])
    for text in [TEXTS[7], "late"]:
        assert store.similarity_search(text, k=1)[0].page_content == text
    assert len(store.similarity_search("any", k=10, filter=InMemoryDBNum("rank") < 3)) == 3
    assert len(store.similarity_search("late", distance_threshold=0.01)) == 1


def langchain_redis():
    from langchain_redis import RedisVectorStore
    from redisvl.query.filter import Num

    schema = [{"name": "parity", "type": "tag"}, {"name": "rank", "type": "numeric"}]
    client = Redis.from_url(URL, **RETRY)
    store = RedisVectorStore(EMBEDDING, index_name="lc", redis_client=client, metadata_schema=schema)
    store.add_texts(TEXTS, METADATA)
    yield
    assert store.similarity_search(TEXTS[7], k=1)[0].metadata == METADATA[7]
    assert len(store.similarity_search("any", k=10, filter=Num("rank") < 3)) == 3
    assert store.max_marginal_relevance_search(TEXTS[3], k=2)[0].page_content == TEXTS[3]


def langgraph():
    from langgraph.checkpoint.redis import RedisSaver
    from langgraph.graph import START, StateGraph

    class State(TypedDict):
        steps: Annotated[list, operator.add]

    saver = RedisSaver(redis_client=RedisCluster.from_url(URL, **RETRY))
    saver.setup()
    builder = StateGraph(State).add_node("count", lambda state: {"steps": [len(state["steps"])]})
    graph = builder.add_edge(START, "count").compile(checkpointer=saver)
    config = {"configurable": {"thread_id": "thread-1"}}
    graph.invoke({"steps": ["a"]}, config)
    yield
    assert graph.invoke({"steps": ["b"]}, config) == {"steps": ["a", 1, "b", 3]}
    assert len(list(graph.get_state_history(config))) == 6
    saver.delete_thread("thread-1")
    assert list(graph.get_state_history(config)) == []


def redis_om():
    from redis_om import Field, JsonModel, Migrator

    client = Redis.from_url(URL, decode_responses=True, **RETRY)

    class Note(JsonModel, index=True):
        parity: str = Field(index=True)
        rank: int = Field(index=True, sortable=True)
        text: str = Field(index=True, full_text_search=True)

        class Meta:
            database = client

    Migrator(conn=client).run()
    for text, metadata in zip(TEXTS, METADATA):
        Note(text=text, **metadata).save()
    yield
    found = Note.find((Note.parity == "odd") & (Note.rank > 24)).sort_by("-rank").all()
    assert [note.rank for note in found] == [29, 27, 25]
    assert Note.find(Note.text % "17").first().rank == 17


def advances(scenario) -> bool:
    try:
        next(scenario, None)
        return True
    except Exception:
        traceback.print_exc()
        return False


started = [scenario for scenario in (globals()[name]() for name in sys.argv[1:]) if advances(scenario)]
print("ready", flush=True)
sys.stdin.read()
print(*(scenario.__name__ for scenario in started if advances(scenario)))
