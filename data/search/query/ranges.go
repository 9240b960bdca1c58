package query

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/geo"
	"github.com/redoubtdb/redoubt/data/search/vector"
)

// bracket reads what follows a [: a range of numbers, a circle or a range of vectors.
func (p *parser) bracket(field string) Node {
	if p.keyword("VECTOR_RANGE") {
		n := VectorRange{Field: field, Radius: p.number()}
		if n.Param, n.Blob = p.vector(); n.Radius < 0 {
			p.fail("Error parsing vector similarity query: negative radius (%g) given in a range query", n.Radius)
		}
		p.expect("]")
		return n
	}
	low := p.bound(math.Inf(1))
	if p.take("]") {
		return Range{field, low, low}
	}
	p.take(",")
	high := p.bound(math.Inf(-1))
	if p.take("]") {
		return Range{field, low, high}
	}
	n, err := NewCircle(field, low, high, p.number(), p.value())
	if err != nil {
		p.fail("%w", err)
	}
	p.expect("]")
	return n
}

// NewCircle validates a circle whose radius is in m, km, mi or ft.
func NewCircle(field string, lon, lat, radius float64, unit string) (Circle, error) {
	const invalid = "Invalid GeoFilter"
	meters, known := metersPer[strings.ToLower(unit)]
	switch {
	case !known:
		return Circle{}, fmt.Errorf("%s unit %.24q: use m, km, mi or ft", invalid, unit)
	case !(geo.Point{Lon: lon, Lat: lat}).Valid():
		return Circle{}, fmt.Errorf("%s lat/lon", invalid)
	case radius < 0:
		return Circle{}, fmt.Errorf("%s radius", invalid)
	}
	return Circle{field, lon, lat, radius * meters}, nil
}

var metersPer = map[string]float64{"m": 1, "km": 1000, "mi": 1609.34, "ft": 0.3048}

// bound reads one end of a range. An excluded one is replaced by its neighbor in the direction inward.
func (p *parser) bound(inward float64) float64 {
	if p.take("(") {
		return math.Nextafter(p.number(), inward)
	}
	return p.number()
}

// comparison reads the rest of @field >= 5.
func (p *parser) comparison(field string) Node {
	p.countTerms(1)
	inf := math.Inf(1)
	switch {
	case p.take("=="):
		n := p.number()
		return Range{field, n, n}
	case p.take("!="):
		n := p.number()
		return Not{Range{field, n, n}}
	case p.take(">="):
		return Range{field, p.number(), inf}
	case p.take("<="):
		return Range{field, -inf, p.number()}
	case p.take(">"):
		return Range{field, math.Nextafter(p.number(), inf), inf}
	case p.take("<"):
		return Range{field, -inf, math.Nextafter(p.number(), -inf)}
	}
	p.syntaxError()
	return nil
}

// knn reads what follows the => of a vector query.
func (p *parser) knn() *KNN {
	if p.expect("["); !p.keyword("KNN") {
		p.syntaxError()
	}
	k := &KNN{K: p.count("K")}
	p.expect("@")
	k.Field = p.name()
	k.Param, k.Blob = p.vector()
	k.As = "__" + k.Field + "_score"
	for p.err == nil && !p.take("]") {
		p.knnOption(k, p.value())
	}
	p.attributes(func(name string) { p.knnOption(k, name) })
	return k
}

func (p *parser) knnOption(k *KNN, name string) {
	switch strings.ToUpper(name) {
	case "AS", "YIELD_DISTANCE_AS":
		k.As = p.value()
	case "EF_RUNTIME":
		k.EFRuntime = p.count("EF_RUNTIME")
	case "HYBRID_POLICY":
		switch policy := p.value(); strings.ToUpper(policy) {
		case "ADHOC_BF":
			k.Policy = vector.BruteForce
		case "BATCHES":
			k.Policy = vector.Graph
		default:
			p.fail("invalid hybrid policy was given: %.24q; use BATCHES or ADHOC_BF", policy)
		}
	case "BATCH_SIZE": // the filter is applied during one traversal of the graph, so there are no batches to size
		if p.count("BATCH_SIZE") == 0 {
			p.fail("Invalid BATCH_SIZE: it must be positive")
		}
	default:
		p.fail("ERR the KNN option %.40s is not supported", name)
	}
}

// attributes reads =>{$name: value; ...} if that follows. read consumes each value.
func (p *parser) attributes(read func(name string)) {
	if from := p.at; !p.take("=>") || !p.take("{") {
		p.at = from
		return
	}
	for p.err == nil && !p.take("}") {
		p.expect("$")
		name := p.name()
		p.expect(":")
		read(name)
		p.take(";")
	}
}

func (p *parser) withAttributes(n Node) Node {
	weight, proximity := 1.0, Proximity{}
	p.attributes(func(name string) {
		r, isRange := n.(VectorRange)
		switch name = strings.ToLower(name); {
		case name == "weight":
			if weight = p.number(); weight < 0 || math.IsInf(weight, 0) {
				p.fail("Invalid value (%g) for `weight`", weight)
			}
		case name == "slop":
			value := p.value()
			slop, err := strconv.Atoi(value)
			if proximity.Slop = &slop; err != nil || slop < -1 {
				p.fail("Invalid value (%.24s) for `slop`", value)
			}
		case name == "inorder":
			value := p.value()
			inOrder, err := strconv.ParseBool(strings.ToLower(value))
			if proximity.InOrder = &inOrder; err != nil {
				p.fail("Invalid value (%.24s) for `inorder`", value)
			}
		case name == "yield_distance_as" && isRange:
			r.As = p.value()
			n = r
		case name == "epsilon" && isRange:
			if r.Epsilon = p.number(); r.Epsilon <= 0 {
				p.fail("Invalid value (%g) for `epsilon`", r.Epsilon)
			}
			n = r
		default:
			p.fail("ERR the query attribute $%.40s is not supported here", name)
		}
	})
	if nodes, ok := n.(And); ok && proximity != (Proximity{}) {
		n = Near{nodes, proximity}
	}
	if weight != 1 {
		return Weighted{n, weight}
	}
	return n
}
