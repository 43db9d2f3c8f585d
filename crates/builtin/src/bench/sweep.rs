//! Formats the overhead of writing a sweep's results, which `quorate-sdk` measures.

use super::table::{Column, append_table, number, signed_percent};
use serde_json::Value;

pub(super) fn append_text(output: &mut String, rows: &[Value]) {
    let columns: [Column<'_>; 8] = [
        ("sweep", 8, |_| "gossip".to_string()),
        ("runs", 8, |row| number(&row["runs"], 1.0, 0)),
        ("threads", 9, |row| number(&row["threads"], 1.0, 0)),
        ("bare/s core", 13, |row| number(&row["bare_per_second"], 1.0, 0)),
        ("swept/s core", 13, |row| number(&row["swept_per_second"], 1.0, 0)),
        ("cost", 9, |row| signed_percent(&row["cost"], 1)),
        ("merge", 9, |row| signed_percent(&row["merge"], 1)),
        ("all", 9, |row| signed_percent(&row["all"], 1)),
    ];
    append_table(output, &columns, rows);
    for row in rows {
        let bytes_per_value = number(&row["bytes_per_run_and_metric"], 1.0, 2);
        let memory = row["resident_bytes_max"].as_f64().map_or("unknown".to_string(), |bytes| format!("{:.0} MB", bytes / 1e6));
        let low = signed_percent(&row["spread"][0], 1);
        let (high, wall) = (signed_percent(&row["spread"][1], 1), signed_percent(&row["cost_by_the_wall"], 1));
        *output += &format!(
            "        {bytes_per_value} B per run and metric ({} metrics); peak memory {memory}\n        \
             CPU cost {} to {high} (quartiles), wall-clock cost {wall}\n        target: at most +10 %, including the merge\n        \
             digest {}\n",
            row["metrics"],
            low.trim_end_matches(" %"),
            row["digest"].as_str().unwrap_or_default()
        );
    }
}
