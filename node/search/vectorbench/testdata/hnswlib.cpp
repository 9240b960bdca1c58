// A C interface to hnswlib, for peers.py. Vectors have unit length, so the inner product gives the cosine distance.
#include <hnswlib/hnswlib.h>

using Graph = hnswlib::HierarchicalNSW<float>;

extern "C" {

Graph *create(int dim, int count, int m, int efConstruction) {
	return new Graph(new hnswlib::InnerProductSpace(dim), count, m, efConstruction);
}

void add(Graph *graph, const float *vectors, int dim, int from, int to) {
	for (size_t i = from; i < size_t(to); i++) {
		graph->addPoint(vectors + i * dim, i);
	}
}

void search(Graph *graph, const float *vectors, int dim, int from, int to, int ef, int k, uint32_t *ids) {
	graph->setEf(ef);
	for (size_t i = from; i < size_t(to); i++, ids += k) {
		auto found = graph->searchKnn(vectors + i * dim, k);
		for (; !found.empty(); found.pop()) {
			ids[found.size() - 1] = found.top().second;
		}
	}
}
}
