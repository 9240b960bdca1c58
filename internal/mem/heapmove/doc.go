// Package heapmove defragments Go's heap, whose collector never moves an object.
//
// The runtime keeps objects of up to 32 KiB in spans of one size class, and a single survivor keeps its whole span
// in use. The owner of the data describes it to a Mover with a walk: a function that passes each allocation to Struct,
// String, Plain or Traced, and stores what they return. The Mover runs the walk twice:
//
//  1. The first walk counts the objects in each span. In each class, the Mover then chooses the sparsest spans whose
//     objects fit into the vacant slots of the others.
//  2. The second walk copies the objects of those spans. The runtime fills vacant slots first, so the heap does not
//     grow. A chosen span that receives a copy is about to be filled, and keeps its remaining objects.
//
// The next collection frees the emptied spans. A pass recovers most of a very sparse class and about half of the waste
// in a dense one, so the caller repeats it.
//
// # Steps
//
// A walk runs in steps, between which the data may change in any way. Each step calls the walk from its beginning,
// and Each skips to the indexes at which the last step paused. So a Mover holds no reference to the data. After
// a change it may miss an object or count one twice, which only makes it recover less.
//
// # Safety
//
// A move is an ordinary copy, and the original stays intact for any reader that still has it. Addresses are used only
// as numbers. If the runtime's layout differs from what span.go expects, a pass recovers less and a test fails.
package heapmove
