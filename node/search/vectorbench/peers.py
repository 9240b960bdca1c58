"""Runs hnswlib and faiss on one thread. Each line of input is a request, and each line of output its reply."""
import ctypes
import json
import sys
import time

import faiss
import numpy

path = sys.argv[1]
dim, count, m, ef_construction, k = map(int, sys.argv[2:])
vectors = numpy.fromfile(path, dtype="<f4").reshape(-1, dim)
faiss.omp_set_num_threads(1)
faiss.normalize_L2(vectors)
flat = faiss.IndexFlatIP(dim)
flat.add(vectors[:count])
hnswlib = ctypes.CDLL(f"{sys.prefix}/lib/libhnswlib.so")
hnswlib.create.restype = ctypes.c_void_p
graph = ctypes.c_void_p(hnswlib.create(dim, count, m, ef_construction))
version = f"{faiss.__version__} {faiss.get_compile_options().strip()}"

for line in sys.stdin:
    request = json.loads(line)
    start, stop = request["From"], request["To"]
    ids = numpy.zeros((stop - start, k), dtype=numpy.uint32)
    started = time.process_time()
    if request["Op"] == "add":
        hnswlib.add(graph, vectors.ctypes, dim, start, stop)
    elif request["Op"] == "graph":
        hnswlib.search(graph, vectors.ctypes, dim, start, stop, request["EF"], k, ids.ctypes)
    elif request["Op"] == "flat":
        for i in range(start, stop):  # one at a time, as a server gets them
            ids[i - start] = flat.search(vectors[i : i + 1], k)[1][0]
    seconds = time.process_time() - started
    print(json.dumps({"Seconds": seconds, "IDs": [] if request["Op"] == "add" else ids.tolist(), "Faiss": version}), flush=True)
