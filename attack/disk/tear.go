package disk

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/internal/crash"
)

// maxSectors bounds the decisions about one file. A file with more gets larger sectors.
const maxSectors = 1 << 16

// damage is what a power loss did to a file.
type damage struct {
	// bytes is the number of bytes that were changed, removed or put back.
	bytes int64
	// dropped and lost have their durable contents again, because of a failed sync and of the power
	// loss.
	dropped, lost spans
	// before and after are the sizes.
	before, after int64
	// torn is set if the file has neither its durable nor its newest state.
	untruncated, torn bool
}

// tear turns the file, which now has the given size, into what a power loss leaves of it. The log
// is useless afterwards.
func (u *undoLog) tear(file contents, size int64, style crash.Style, random crash.Random) (d damage, err error) {
	u.observe(size)
	d.before = size
	// What the truncations have cut off is put aside, so that it reads as zeros for now.
	cut := &undoLog{blocks: map[int64][]byte{}}
	for _, stored := range u.stored(from(u.lowest)) {
		for at := range split(stored) {
			cut.blocks[at] = bytes.Clone(u.blocks[at])
		}
	}
	u.erase(from(u.lowest))
	if d.dropped, err = u.putBack(file, u.dropped.within(span{To: size})); err != nil {
		return d, err
	}
	unsynced, err := u.differing(file, size)
	if err != nil {
		return d, err
	}
	style.Sector = max(style.Sector, pages(span{To: unsynced.bytes() / maxSectors}).To-blockSize)
	remains := style.File(random, crash.File{Synced: u.size, Size: size, Cut: u.size - u.lowest, Writes: unsynced})
	for _, p := range remains.Pieces {
		unsynced.remove(p.Range)
	}
	d.after, d.untruncated = remains.Size, u.lowest < u.size && !remains.Truncated
	if !d.untruncated && d.after > u.lowest {
		// Data cannot reach the disk in a part of the file that is not allocated there.
		d.after = max(d.after, min(u.allocated, size))
	}
	end := d.after
	if d.untruncated {
		end = u.lowest
	}
	d.lost, err = u.putBack(file, unsynced.within(span{To: end}))
	if err != nil {
		return d, err
	}
	d.bytes = d.dropped.within(span{To: end}).bytes() + d.lost.bytes() + max(size, d.after) - end
	d.torn = len(remains.Pieces) > 0 || remains.Truncated || d.after != u.size
	// Shrinking the file first makes the part beyond end read as zeros.
	if err := file.Truncate(end); err != nil {
		return d, err
	}
	if err := file.Truncate(d.after); err != nil || !d.untruncated {
		return d, err
	}
	_, err = cut.putBack(file, cut.stored(span{From: end, To: d.after}))
	return d, err
}

// differing returns the sectors that do not have their durable contents.
func (u *undoLog) differing(file contents, size int64) (found spans, err error) {
	var buffer [blockSize]byte
	for _, r := range u.saved.within(span{To: size}) {
		// A hole for which no block is saved has not changed.
		candidates := u.stored(r)
		for _, data := range file.Data(r) {
			candidates.add(data)
		}
		for _, candidate := range candidates {
			for at, part := range split(candidate) {
				if n, err := file.ReadAt(buffer[part.From-at:part.To-at], part.From); int64(n) < part.To-part.From {
					return nil, err
				}
				for start := at; start < part.To; start += crash.SectorSize {
					s := intersect(part, spanAt(start, crash.SectorSize))
					if s.From < s.To && !bytes.Equal(buffer[s.From-at:s.To-at], u.durable(at, s)) {
						found.add(s)
					}
				}
			}
		}
	}
	return found, nil
}

// putBack gives saved spans their durable contents. It returns what has changed, from the first to
// the last such byte of each block.
func (u *undoLog) putBack(file contents, saved spans) (changed spans, err error) {
	var present [blockSize]byte
	for _, r := range saved {
		for at, part := range split(r) {
			durable := u.durable(at, part)
			if n, err := file.ReadAt(present[:len(durable)], part.From); n < len(durable) {
				return nil, err
			}
			first, end := 0, len(durable)
			for first < end && present[first] == durable[first] {
				first++
			}
			for first < end && present[end-1] == durable[end-1] {
				end--
			}
			if _, err := file.WriteAt(durable[first:end], part.From+int64(first)); err != nil {
				return nil, err
			}
			changed.add(span{From: part.From + int64(first), To: part.From + int64(end)})
		}
	}
	return changed, nil
}

// String describes the damage as the predicate of a sentence about the file.
func (d damage) String() string {
	var parts []string
	if len(d.dropped) > 0 {
		parts = append(parts, "lost what a failed sync had dropped at the bytes "+d.dropped.String())
	}
	if len(d.lost) > 0 {
		parts = append(parts, "lost the writes to the bytes "+d.lost.String())
	}
	if d.untruncated {
		parts = append(parts, "is as it was before its truncation")
	}
	if d.after != d.before {
		parts = append(parts, fmt.Sprintf("has %d bytes instead of %d", d.after, d.before))
	}
	return strings.Join(parts, ", and ")
}

func (s spans) String() string {
	const shown = 3
	var parts []string
	for _, r := range s[:min(len(s), shown)] {
		parts = append(parts, fmt.Sprintf("%d–%d", r.From, r.To-1))
	}
	if len(s) > shown {
		parts = append(parts, fmt.Sprintf("… (%d ranges)", len(s)))
	}
	return strings.Join(parts, ", ")
}
