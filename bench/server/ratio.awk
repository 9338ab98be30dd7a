# The median of b ÷ a over the rounds; `a` and `b` list one figure for each round. The speed of a shared machine drifts
# within seconds, and the two runs of a round see nearly the same speed.
BEGIN {
  n = split(a, first, " ")
  if (split(b, second, " ") != n) n = 0
  for (i = 1; i <= n; i++) {
    if (first[i] + 0 <= 0) continue
    ratio = second[i] / first[i]
    for (at = ++count; at > 1 && sorted[at - 1] > ratio; at--) sorted[at] = sorted[at - 1]
    sorted[at] = ratio
  }
  if (count) printf "%9.2f", (sorted[int((count + 1) / 2)] + sorted[int(count / 2) + 1]) / 2
  else printf "%9s", "-"
}
