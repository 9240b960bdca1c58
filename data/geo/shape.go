package geo

import "math"

// Shape is a circle or a box around a point, or a [Polygon].
type Shape struct {
	Center        Point
	Unit          float64 // of the sizes, in meters
	Radius        float64 // of a circle
	Box           bool
	Width, Height float64 // of a box

	polygon *polygon // nil for a circle or a box
}

// Contains reports whether a point is in the shape, and its distance in meters from
// the center if so.
func (s *Shape) Contains(p Point) (meters float64, ok bool) {
	if s.polygon != nil {
		if !s.polygon.contains(p) {
			return 0, false
		}
		return Distance(s.Center, p), true
	}
	if !s.Box {
		if surelyFarther(s.Center, p, s.Radius*s.Unit) {
			return 0, false
		}
		meters = Distance(s.Center, p)
		return meters, meters <= s.Radius*s.Unit
	}
	if latDistance(p.Lat, s.Center.Lat) > s.Height*s.Unit/2 {
		return 0, false
	}
	if Distance(p, Point{s.Center.Lon, p.Lat}) > s.Width*s.Unit/2 {
		return 0, false
	}
	return Distance(s.Center, p), true
}

// surelyFarther is a cheap test that implies Distance(a, b) > meters. It evaluates the haversine formula with
// truncated series, each of which is a lower bound, and leaves a margin far above the rounding errors.
func surelyFarther(a, b Point, meters float64) bool {
	const margin = 1 + 1e-6
	latA, latB := radians(a.Lat), radians(b.Lat)
	h := leastHaversine(latB-latA) + leastCosine(latA)*leastCosine(latB)*leastHaversine(radians(b.Lon)-radians(a.Lon))
	return 4*earthRadius*earthRadius*h > margin*meters*meters
}

// leastHaversine is at most the square of the sine of half the angle.
func leastHaversine(angle float64) float64 {
	square := angle * angle
	return square * (1./4 - square*(1./48))
}

// leastCosine is at most the cosine, and positive for valid latitudes.
func leastCosine(angle float64) float64 {
	square := angle * angle
	return 1 - square*(1./2-square*(1./24-square*(1./720)))
}

// bounds is the area that holds the shape. Towards the poles degrees of longitude
// become shorter, so the side nearer to a pole decides.
func (s *Shape) bounds() area {
	if s.polygon != nil {
		return s.polygon.bounds
	}
	width, height := s.Unit*s.Radius, s.Unit*s.Radius
	if s.Box {
		width, height = s.Unit*(s.Width/2), s.Unit*(s.Height/2)
	}
	lat := degrees(height / earthRadius)
	polar := s.Center.Lat + lat
	if s.Center.Lat < 0 {
		polar = s.Center.Lat - lat
	}
	lon := degrees(width / earthRadius / math.Cos(radians(polar)))
	return area{
		lon: span{s.Center.Lon - lon, s.Center.Lon + lon},
		lat: span{s.Center.Lat - lat, s.Center.Lat + lat},
	}
}

// reach is the distance in meters from the center to the farthest point.
func (s *Shape) reach() float64 {
	if s.polygon != nil {
		return s.polygon.reach(s.Center)
	}
	if !s.Box {
		return s.Radius * s.Unit
	}
	w, h := s.Width/2, s.Height/2
	return math.Sqrt(float64(w*w)+float64(h*h)) * s.Unit
}

// stepFor is the size of cells of which nine should cover a circle.
func stepFor(radius, lat float64) int {
	const worldSize = 20037726.37 // meters of the map from its middle to an edge
	if radius == 0 {
		return steps
	}
	step := -1
	for ; radius < worldSize; radius *= 2 {
		step++
	}
	if lat = math.Abs(lat); lat > 80 {
		step -= 2
	} else if lat > 66 {
		step--
	}
	return max(1, min(step, steps))
}

// Range is the scores from Min to below Max.
type Range struct{ Min, Max float64 }

// neighbors are the ways from a cell to those around it, in the order in which Redis
// looks at them: members are found in this order.
var neighbors = [8]struct{ east, north int }{
	{0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1},
}

// Ranges are the scores among which all of a shape's points are.
func (s *Shape) Ranges() []Range {
	bounds := s.bounds()
	center := s.centerCell(bounds)
	middle := center.area()
	out := []Range{center.scores()}
	var last cell
	for _, way := range neighbors {
		n := center.move(way.east, way.north)
		if center.step >= 2 && middle.covers(bounds, way.east, way.north) || n == last {
			continue
		}
		out = append(out, n.scores())
		last = n
	}
	return out
}

// centerCell is the cell that covers the bounds together with its neighbors.
func (s *Shape) centerCell(bounds area) cell {
	at := s.Center
	if s.polygon != nil {
		// Its center can be on the edge of the map, or nearer to a pole, where there is no cell.
		const margin = 1e-9
		at = Point{min(at.Lon, MaxLon-margin), max(-MaxLat, min(at.Lat, MaxLat-margin))}
	}

	center := cellOf(at, latSpan, stepFor(s.reach(), at.Lat))
	if center.step > 1 && center.fallsShort(bounds) {
		center = cellOf(at, latSpan, center.step-1)
	}

	// Valkey stops here, and so omits members of a polygon whose center is far from its area.
	for s.polygon != nil && center.step > 1 && !center.surrounds(bounds) {
		center = cellOf(at, latSpan, center.step-1)
	}
	return center
}

// surrounds reports whether the bounds end within one cell's size around c. Unlike fallsShort, it is exact at
// the edges of the map.
func (c cell) surrounds(bounds area) bool {
	a := c.area()
	return a.lon.min-a.lon.size() <= bounds.lon.min && bounds.lon.max <= a.lon.max+a.lon.size() &&
		a.lat.min-a.lat.size() <= bounds.lat.min && bounds.lat.max <= a.lat.max+a.lat.size()
}

// fallsShort reports whether a cell and those around it may not cover the bounds.
func (c cell) fallsShort(bounds area) bool {
	return c.move(0, 1).area().lat.max < bounds.lat.max ||
		c.move(0, -1).area().lat.min > bounds.lat.min ||
		c.move(1, 0).area().lon.max < bounds.lon.max ||
		c.move(-1, 0).area().lon.min > bounds.lon.min
}

// covers reports whether an area reaches beyond the bounds in one of two directions,
// so that nothing has to be looked for there.
func (a area) covers(bounds area, east, north int) bool {
	return north < 0 && a.lat.min < bounds.lat.min ||
		north > 0 && a.lat.max > bounds.lat.max ||
		east < 0 && a.lon.min < bounds.lon.min ||
		east > 0 && a.lon.max > bounds.lon.max
}

func (c cell) scores() Range {
	shift := 2 * (steps - c.step)
	return Range{float64(c.bits << shift), float64((c.bits + 1) << shift)}
}
