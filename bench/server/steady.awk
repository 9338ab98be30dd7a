# Judges a warm-up. Each line is a window: rate, server CPU per operation, the JIT compilers' percentage of that CPU.
# Prints why the server is not steady yet, or nothing.
#
# The last third of the windows is compared with the third before it. The spans grow with the warm-up, so a slow
# improvement adds up. A JVM's rate can also stay level while it compiles, which only its compiler threads show.
# V8 optimizes a function after a number of calls, so at a low rate its gains come in steps that are many windows apart.
# A warm-up therefore needs at least `operations` operations. A window lasts a second.
function mean(values, last,    i, sum) {
  for (i = last - span + 1; i <= last; i++) sum += values[i]
  return sum / span
}
function change(values, last,    before) {
  before = mean(values, last - span)
  return before ? 100 * (mean(values, last) / before - 1) : 0
}
function objection(last) {
  span = int(last / 3)
  if (span < 2) return "too short to tell"
  if (!rate[last]) return "nothing was answered"
  if (done < operations) return sprintf("only %d of %d operations were made", done, operations)
  if (mean(jit, last) > PERCENT) return sprintf("compiling took %.0f %% of the CPU", mean(jit, last))
  if (change(rate, last) ^ 2 > PERCENT ^ 2) return sprintf("the rate changed by %+.0f %%", change(rate, last))
  if (change(cpu, last) < -PERCENT) return sprintf("CPU per operation fell by %.0f %%", -change(cpu, last))
  return ""
}
BEGIN { PERCENT = 5 }
{ rate[NR] = $1; cpu[NR] = $2; jit[NR] = $3; done += $1 }
# Twice in a row, because noise can hide a trend once.
END { print (objection(NR) != "" ? objection(NR) : objection(NR - 1)) }
