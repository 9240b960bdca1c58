package geo

import "math"

// polygon has edges that are straight in longitude and latitude. None of them crosses the antimeridian.
type polygon struct {
	vertices []Point
	bounds   area
}

// Polygon returns the shape within three or more valid vertices, which it keeps. As in Valkey, its center is the
// mean of the vertices on the sphere, and its unit is the meter.
func Polygon(vertices []Point) Shape {
	first := vertices[0]
	b := area{lon: span{first.Lon, first.Lon}, lat: span{first.Lat, first.Lat}}

	var x, y, z float64
	for _, v := range vertices {
		b.lon = span{min(b.lon.min, v.Lon), max(b.lon.max, v.Lon)}
		b.lat = span{min(b.lat.min, v.Lat), max(b.lat.max, v.Lat)}

		lon, lat := radians(v.Lon), radians(v.Lat)
		parallel := cosine(lat)
		x += float64(parallel * cosine(lon))
		y += float64(parallel * sine(lon))
		z += sine(lat)
	}

	fromAxis := math.Sqrt(float64(x*x) + float64(y*y))
	center := Point{Lon: degrees(math.Atan2(y, x)), Lat: degrees(math.Atan2(z, fromAxis))}
	return Shape{Center: center, Unit: 1, polygon: &polygon{vertices, b}}
}

// contains applies the even-odd rule: a point is inside if an odd number of edges pass to the east of it.
func (g *polygon) contains(p Point) bool {
	// Most candidates are outside the bounds, and cost no walk over the edges.
	if !g.bounds.lon.has(p.Lon) || !g.bounds.lat.has(p.Lat) {
		return false
	}

	crossings := 0
	previous := g.vertices[len(g.vertices)-1]
	for _, v := range g.vertices {
		if passesEastOf(p, v, previous) {
			crossings++
		}
		previous = v
	}
	return crossings%2 == 1
}

// passesEastOf reports whether the edge from a to b crosses the latitude of p to the east of p. An edge excludes
// its northern end, so that a vertex at that latitude counts once.
func passesEastOf(p, a, b Point) bool {
	if p.Lat < min(a.Lat, b.Lat) || p.Lat >= max(a.Lat, b.Lat) {
		return false
	}
	return p.Lon < a.Lon+(b.Lon-a.Lon)*(p.Lat-a.Lat)/(b.Lat-a.Lat)
}

// reach is the distance in meters from a point to the farthest corner of the bounds.
func (g *polygon) reach(from Point) (meters float64) {
	for _, lon := range [2]float64{g.bounds.lon.min, g.bounds.lon.max} {
		for _, lat := range [2]float64{g.bounds.lat.min, g.bounds.lat.max} {
			meters = max(meters, Distance(from, Point{lon, lat}))
		}
	}
	return meters
}

func (s span) has(x float64) bool { return s.min <= x && x <= s.max }
