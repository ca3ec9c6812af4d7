package crash

import (
	"cmp"
	"maps"
	"slices"
)

// Range is the bytes of a file from the offset From up to, but not including, To.
type Range struct{ From, To int64 }

// File describes what has happened to a file since its last sync.
type File struct {
	// Synced is the size at that sync, and Size the present size.
	Synced, Size int64
	// Cut is the number of synced bytes that truncations have removed from the end.
	Cut int64
	// Writes are the unsynced writes, oldest first.
	Writes []Range
}

// Piece is a part of File.Writes[Write] that has reached the disk.
type Piece struct {
	Write int
	Range
}

// Remains is what a power loss leaves of a file. To build it, take the synced contents, remove
// File.Cut bytes if Truncated is set, extend them with zeros to Size, and apply the pieces in
// order.
type Remains struct {
	Truncated bool
	Size      int64
	Pieces    []Piece
	// KeptSectors have their newest version, LostSectors an older one, and TornSectors are those
	// of the lost ones that mix two versions.
	KeptSectors, LostSectors, TornSectors uint64
	// LostWrites are lost entirely, and TornWrites in part.
	LostWrites, TornWrites uint64
}

// File decides what survives of a file.
func (s Style) File(r Random, f File) Remains {
	s.Sector = cmp.Or(s.Sector, SectorSize)
	var d draw
	for range maxDraws {
		d = draw{style: s, random: r, file: f, kept: make([]int64, len(f.Writes))}
		if s.Prefix {
			d.keepPrefix()
		} else {
			d.keepSectors()
		}
		if !s.Partial || d.KeptSectors+d.LostSectors < 2 || d.KeptSectors > 0 && d.LostSectors > 0 {
			break
		}
	}
	d.resize()
	d.countWrites()
	return d.Remains
}

// draw is the decision about one file while it is being made.
type draw struct {
	Remains
	style  Style
	random Random
	file   File
	// kept counts the surviving sectors of each write.
	kept []int64
}

// sectors returns the numbers of the sectors that a range touches.
func (d *draw) sectors(r Range) (first, end int64) {
	return r.From / d.style.Sector, (r.To + d.style.Sector - 1) / d.style.Sector
}

// keep lets the part of a write survive that is between two offsets.
func (d *draw) keep(write int, from, to int64) {
	w := d.file.Writes[write]
	if from, to = max(from, w.From), min(to, w.To); from < to {
		d.Pieces, d.Size = append(d.Pieces, Piece{write, Range{from, to}}), max(d.Size, to)
	}
}

// keepSectors chooses a version of each sector (SURVIVAL-1).
func (d *draw) keepSectors() {
	writers := map[int64][]int{}
	for i, w := range d.file.Writes {
		for sector, end := d.sectors(w); sector < end; sector++ {
			writers[sector] = append(writers[sector], i)
		}
	}
	for _, sector := range slices.Sorted(maps.Keys(writers)) {
		d.keepSector(sector*d.style.Sector, writers[sector])
	}
}

func (d *draw) keepSector(from int64, writers []int) {
	to, version := from+d.style.Sector, len(writers)
	for version > 0 && !chance(d.random, d.style.Keep) {
		version--
	}
	for _, i := range writers[:version] {
		d.keep(i, from, to)
		d.kept[i]++
	}
	if version == len(writers) {
		d.KeptSectors++
		return
	}
	d.LostSectors++
	// A torn sector has one more version on one side of the tear.
	if chance(d.random, d.style.Torn) {
		d.TornSectors++
		if tear := d.tear(from); chance(d.random, 0.5) {
			d.keep(writers[version], from, tear)
		} else {
			d.keep(writers[version], tear, to)
		}
	}
}

// tear returns a random offset inside the sector that begins at from.
func (d *draw) tear(from int64) int64 { return from + 1 + int64(d.random.IntN(int(d.style.Sector)-1)) }

// keepPrefix keeps the first writes, and the first sectors of the next one.
func (d *draw) keepPrefix() {
	whole := d.random.IntN(len(d.file.Writes) + 1)
	for i, w := range d.file.Writes {
		first, end := d.sectors(w)
		switch {
		case i < whole:
			d.kept[i] = end - first
		case i == whole:
			d.kept[i] = int64(d.random.IntN(int(end-first) + 1))
		}
		lost := first + d.kept[i]
		d.keep(i, w.From, lost*d.style.Sector)
		d.KeptSectors += uint64(d.kept[i])
		d.LostSectors += uint64(end - lost)
		if i == whole && lost < end && chance(d.random, d.style.Torn) {
			d.TornSectors++
			d.keep(i, lost*d.style.Sector, d.tear(lost*d.style.Sector))
		}
	}
}

// resize decides about the size, which so far is the end of the pieces (SURVIVAL-2, SURVIVAL-3).
func (d *draw) resize() {
	f := d.file
	d.Truncated = f.Cut > 0 && (d.Size > f.Synced-f.Cut || chance(d.random, d.style.Truncation))
	switch {
	case f.Cut > 0 && !d.Truncated:
		d.Size = f.Synced
	case max(d.Size, f.Synced-f.Cut) < f.Size && chance(d.random, d.style.Growth):
		d.Size = f.Size
	default:
		d.Size = max(d.Size, f.Synced-f.Cut)
	}
}

func (d *draw) countWrites() {
	for i, w := range d.file.Writes {
		switch first, end := d.sectors(w); {
		case d.kept[i] == 0:
			d.LostWrites++
		case d.kept[i] < end-first:
			d.TornWrites++
		}
	}
}
