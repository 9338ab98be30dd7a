/** Abbreviations of time zones, as `date` and Java print them, that the parser of times would misread or does not know. */

type ZonesByAbbreviation = Readonly<Record<string, string>>;

/** The zones that use each abbreviation in January. One zone stands for all that have its long name. */
// prettier-ignore
const IN_JANUARY: ZonesByAbbreviation = {
  AMT: "America/Manaus Asia/Yerevan", AST: "America/Halifax Asia/Riyadh",
  CST: "America/Chicago Asia/Shanghai Asia/Taipei America/Havana", GST: "Asia/Dubai Atlantic/South_Georgia",
  PST: "America/Los_Angeles Asia/Manila Pacific/Pitcairn", SST: "Pacific/Pago_Pago Asia/Singapore",
  ALMT: "Asia/Almaty", BDT: "Asia/Dhaka", CHST: "Pacific/Guam", EGT: "America/Scoresbysund", FKT: "Atlantic/Stanley",
  HST: "Pacific/Honolulu", IRKT: "Asia/Irkutsk", KRAT: "Asia/Krasnoyarsk", MAGT: "Asia/Magadan",
  MART: "Pacific/Marquesas", NOVT: "Asia/Novosibirsk", NST: "America/St_Johns", OMST: "Asia/Omsk",
  TRT: "Europe/Istanbul", VET: "America/Caracas", VLAT: "Asia/Vladivostok", WGT: "America/Nuuk", YAKT: "Asia/Yakutsk",
  YEKT: "Asia/Yekaterinburg",
};
// prettier-ignore
const IN_JULY: ZonesByAbbreviation = {
  BST: "Europe/London Europe/Jersey Asia/Dhaka Pacific/Bougainville", CDT: "America/Chicago America/Havana",
  IST: "Asia/Kolkata Asia/Jerusalem Europe/Dublin",
  EGST: "America/Scoresbysund", HDT: "America/Adak", NDT: "America/St_Johns", NFT: "Pacific/Norfolk",
  PYT: "America/Asuncion", WGST: "America/Nuuk",
};
/** These zones use the abbreviation all year, and not with its usual offset. */
// prettier-ignore
const ONLY_LOCALLY: ZonesByAbbreviation = {
  CET: "Africa/Algiers Africa/Tunis", CLT: "Antarctica/Palmer", EET: "Asia/Amman Asia/Damascus", WAT: "Africa/Windhoek",
};

/**
 * The offset in minutes of a word in capitals. If several zones use the word, and this machine's is none of them, returns
 * those zones. Undefined if the word is left to the parser.
 */
export function resolveZone(word: string, year: number): number | string[] | undefined {
  const own = new Intl.DateTimeFormat().resolvedOptions().timeZone;
  const [january, july] = [Date.UTC(year, 0, 15), Date.UTC(year, 6, 15)];
  if (ONLY_LOCALLY[word]?.split(" ").includes(own)) return offsetOf(own, january);
  const zones = (IN_JANUARY[word] ?? IN_JULY[word])?.split(" ");
  const date = word in IN_JANUARY ? january : july;
  const zone = zones?.find(
    (each) => zones.length === 1 || nameOf(each, date, "long") === nameOf(undefined, date, "long"),
  );
  // Israel's IST is its winter time, and Ireland's its summer time.
  return zone === undefined ? zones : offsetOf(zone, zone === "Asia/Jerusalem" ? january : date);
}

function offsetOf(zone: string, date: number): number {
  const [, sign, hours = 0, minutes = 0] = /([+-])(\d+):(\d+)/.exec(nameOf(zone, date, "longOffset")) ?? [];
  return (sign === "-" ? -1 : 1) * (60 * Number(hours) + Number(minutes));
}

function nameOf(timeZone: string | undefined, date: number, timeZoneName: "long" | "longOffset"): string {
  const parts = new Intl.DateTimeFormat("en", { timeZone, timeZoneName }).formatToParts(date);
  return parts.find(({ type }) => type === "timeZoneName")!.value;
}
