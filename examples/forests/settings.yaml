learn: home:labels.csv
forests: {card: {every: 1s}}
review: {card: {}}
