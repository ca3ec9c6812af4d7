package lua

import (
	"fmt"
	"math"
	"math/bits"
)

func (s *sandbox) openMath() *table {
	lib := library{
		"random": mathRandom, "randomseed": mathRandomseed, "modf": mathModf,
		"min":   extreme(func(a, b float64) bool { return a < b }),
		"max":   extreme(func(a, b float64) bool { return a > b }),
		"ldexp": func(f frame) int { return f.push(number(math.Ldexp(f.number(1), f.int(2)))) },
		"frexp": func(f frame) int {
			fraction, exponent := math.Frexp(f.number(1))
			return f.push(number(fraction), number(exponent))
		},
	}
	for name, compute := range map[string]func(float64) float64{
		"abs": math.Abs, "ceil": math.Ceil, "floor": math.Floor, "sqrt": math.Sqrt,
		"exp": math.Exp, "log": math.Log, "log10": log10,
		"sin": math.Sin, "cos": math.Cos, "tan": math.Tan, "sinh": math.Sinh, "cosh": math.Cosh,
		"tanh": math.Tanh, "asin": math.Asin, "acos": math.Acos, "atan": math.Atan,
		"deg": func(x float64) float64 { return x / (math.Pi / 180) },
		"rad": func(x float64) float64 { return x * (math.Pi / 180) },
	} {
		lib[name] = func(f frame) int { return f.push(number(compute(f.number(1)))) }
	}
	for name, compute := range map[string]func(a, b float64) float64{
		"pow": power, "atan2": math.Atan2, "fmod": math.Mod, "mod": math.Mod,
	} {
		lib[name] = func(f frame) int { return f.push(number(compute(f.number(1), f.number(2)))) }
	}
	t := s.open(lib)
	setFields(t, map[string]value{"pi": number(math.Pi), "huge": number(math.Inf(1))})
	return t
}

// log10 is exact for powers of ten, as C's is and Go's is not. Scripts count digits with it.
func log10(x float64) float64 {
	y := math.Log10(x)
	if rounded := math.Round(y); math.Abs(rounded) <= 308 && math.Pow10(int(rounded)) == x {
		return rounded
	}
	return y
}

func mathModf(f frame) int {
	whole, fraction := math.Modf(f.number(1))
	if math.IsInf(whole, 0) {
		fraction = math.Copysign(0, whole)
	}
	return f.push(number(whole), number(fraction))
}

func extreme(better func(a, b float64) bool) func(frame) int {
	return func(f frame) int {
		best := f.number(1)
		for i := 2; i <= f.count(); i++ {
			if n := f.number(i); better(n, best) {
				best = n
			}
		}
		return f.push(number(best))
	}
}

// mathRandom uses POSIX's lrand48, so that a seed gives the same numbers as in Redis.
func mathRandom(f frame) int {
	f.random = (f.random*0x5deece66d + 0xb) & (1<<48 - 1)
	r := float64(f.random>>17%math.MaxInt32) / math.MaxInt32
	low, high := 1, 0
	switch f.count() {
	case 0:
		return f.push(number(r))
	case 1:
		high = f.int(1)
	case 2:
		low, high = f.int(1), f.int(2)
	default:
		return f.fail("wrong number of arguments")
	}
	if low > high {
		return f.badArgument(f.count(), "interval is empty")
	}
	return f.push(number(math.Floor(r*float64(high-low+1)) + float64(low)))
}

func mathRandomseed(f frame) int {
	f.random = uint64(uint32(f.int(1)))<<16 | 0x330e
	return 0
}

// bitLibrary returns LuaBitOp, whose results are signed 32-bit integers.
func bitLibrary() library {
	lib := library{
		"tobit": func(f frame) int { return f.pushBits(f.bits(1)) },
		"bnot":  func(f frame) int { return f.pushBits(^f.bits(1)) },
		"bswap": func(f frame) int { return f.pushBits(bits.ReverseBytes32(f.bits(1))) },
		"tohex": bitTohex,
	}
	for name, combine := range map[string]func(a, b uint32) uint32{
		"band": func(a, b uint32) uint32 { return a & b },
		"bor":  func(a, b uint32) uint32 { return a | b },
		"bxor": func(a, b uint32) uint32 { return a ^ b },
	} {
		lib[name] = func(f frame) int {
			result := f.bits(1)
			for i := 2; i <= f.count(); i++ {
				result = combine(result, f.bits(i))
			}
			return f.pushBits(result)
		}
	}
	for name, shift := range map[string]func(x uint32, n int) uint32{
		"lshift":  func(x uint32, n int) uint32 { return x << n },
		"rshift":  func(x uint32, n int) uint32 { return x >> n },
		"arshift": func(x uint32, n int) uint32 { return uint32(int32(x) >> n) },
		"ror":     func(x uint32, n int) uint32 { return bits.RotateLeft32(x, -n) },
		"rol":     bits.RotateLeft32,
	} {
		lib[name] = func(f frame) int { return f.pushBits(shift(f.bits(1), int(f.bits(2)&31))) }
	}
	return lib
}

// bits rounds an argument and returns its low 32 bits, which the addition moves to the end of the
// mantissa.
func (f frame) bits(i int) uint32 { return uint32(math.Float64bits(f.number(i) + (1<<52 + 1<<51))) }

func (f frame) pushBits(x uint32) int { return f.push(number(int32(x))) }

func bitTohex(f frame) int {
	x, digits, format := f.bits(1), int64(8), "%08x"
	if f.count() > 1 {
		digits = int64(int32(f.bits(2)))
	}
	if digits < 0 {
		digits, format = -digits, "%08X"
	}
	f.allocate(2 * stringCost)
	return f.push(str(fmt.Sprintf(format, x)[8-min(digits, 8):]))
}
