package query

import (
	"math"
	"strings"

	"github.com/redoubtdb/redoubt/node/geo"
)

// bracket reads what follows a [: a range of numbers, a circle or a range of vectors.
func (p *parser) bracket(field string) Node {
	if p.keyword("VECTOR_RANGE") {
		n := VectorRange{Field: field, Radius: p.number(), Blob: p.blob()}
		if n.Radius < 0 {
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
	n := Circle{Field: field, Lon: low, Lat: high, Meters: p.number()}
	unit := p.value()
	meters, known := metersPer[strings.ToLower(unit)]
	switch n.Meters *= meters; {
	case !known:
		p.fail("Invalid GeoFilter unit %.24q: use m, km, mi or ft", unit)
	case !(geo.Point{Lon: n.Lon, Lat: n.Lat}).Valid():
		p.fail("Invalid GeoFilter lat/lon")
	case n.Meters < 0:
		p.fail("Invalid GeoFilter radius")
	}
	p.expect("]")
	return n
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
	k.Field, k.Blob = p.name(), p.blob()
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
		if policy := p.value(); !strings.EqualFold(policy, "ADHOC_BF") {
			p.fail("ERR HYBRID_POLICY %.24s is not supported", policy)
		}
		k.BruteForce = true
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
	weight := 1.0
	p.attributes(func(name string) {
		r, isRange := n.(VectorRange)
		switch name = strings.ToLower(name); {
		case name == "weight":
			if weight = p.number(); weight < 0 || math.IsInf(weight, 0) {
				p.fail("Invalid value (%g) for `weight`", weight)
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
	if weight != 1 {
		return Weighted{n, weight}
	}
	return n
}
