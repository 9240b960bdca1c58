package index

import "reflect"

// shrinkingMap is a map that frees memory after deletions, which Go's does not. When a quarter of its entries
// is left, it moves them to a new map, a few with each change. The zero value is empty.
type shrinkingMap[V any] struct {
	current, old map[string]V
	unmoved      *reflect.MapIter // over old; unlike iter.Pull, it needs no goroutine
	peak         int              // of len(current)
}

const (
	minShrinkPeak  = 1024
	movesPerChange = 32
)

func (m *shrinkingMap[V]) len() int { return len(m.current) + len(m.old) }

func (m *shrinkingMap[V]) lookup(key string) (V, bool) {
	v, ok := m.current[key]
	if !ok {
		v, ok = m.old[key]
	}
	return v, ok
}

func (m *shrinkingMap[V]) get(key string) V {
	v, _ := m.lookup(key)
	return v
}

func (m *shrinkingMap[V]) set(key string, v V) {
	if m.current == nil {
		m.current = map[string]V{}
	}
	m.current[key] = v
	delete(m.old, key)
	m.shrink()
}

func (m *shrinkingMap[V]) delete(key string) {
	delete(m.current, key)
	delete(m.old, key)
	m.shrink()
}

func (m *shrinkingMap[V]) shrink() {
	if m.peak = max(m.peak, len(m.current)); m.old == nil && m.peak >= max(4*len(m.current), minShrinkPeak) {
		*m = shrinkingMap[V]{current: map[string]V{}, old: m.current, unmoved: reflect.ValueOf(m.current).MapRange()}
	}
	for i := 0; i < movesPerChange && m.old != nil; i++ {
		if !m.unmoved.Next() {
			m.old, m.unmoved = nil, nil
			return
		}
		key := m.unmoved.Key().String()
		m.current[key] = m.old[key]
		delete(m.old, key)
	}
}
